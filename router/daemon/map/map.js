// Fetches /map.json every two seconds, handles search, selection and keys, and has the page drawn.
// It is the last part of the served script.
const LOOK_MS = 2000;
const PER_HOST_MS = 10; // a map of many hosts takes weaver longer
const SILENT_MS = 30000;
const STEPS = { ArrowUp: [0, -1], ArrowDown: [0, 1], ArrowLeft: [-1, 0], ArrowRight: [1, 0] };
let mesh = null, selected = null, token = "", asked = false, heard = Date.now();

function draw() {
  if (!mesh.byName.has(selected)) selected = null;
  const chosen = mesh.byName.get(selected), words = $("find").value.trim().toLowerCase();
  const matches = (...values) => !words || holds(values, words);
  const flows = (mesh.flows || [])
    .filter((flow) => matches(flow, mesh.named(flow.fromHost), mesh.named(flow.toHost)));
  const bits = new Map(); // exchanged with each host; during a search, by the matching flows
  for (const flow of flows) {
    for (const end of new Set([flow.fromHost, flow.toHost])) {
      bits.set(end, (bits.get(end) || 0) + flow.bitsPerSecond);
    }
  }
  const hit = new Set(mesh.hosts.filter((host) => bits.has(host.name)
    || matches(host.raw, host.conditions, host.observed, host.critical && CRITICAL,
      host.health === "ok" && "healthy", host.routes.map((route) => [route.to, route.title]))));
  const found = new Set(mesh.routes.filter((route) => matches(route.to, route.title,
    route.exit ? "exit" : "gateway", route.via.map((host) => host.title))));
  const view = { chosen, words, bits, hit, found, stop: chosen || mesh.self };

  drawHeadline(...verdict(mesh), mesh.self);
  drawCounts(mesh);
  drawProblems(mesh, view);
  drawCard(mesh, view);
  drawMesh(mesh, view);
  drawFlows(mesh, !chosen || chosen === mesh.self ? flows
    : flows.filter((flow) => flow.fromHost === selected || flow.toHost === selected));
}

function show(name) {
  selected = name;
  draw();
  if (name) $("panel").scrollTop = $("card").scrollTop = 0;
}
function choose(name) {
  const closed = name === selected && $("card").contains(document.activeElement);
  show(name === selected ? null : name);
  if (closed) focusHost(name);
}
// An arrow key goes to the nearest host in its direction.
function step(from, [right, down]) {
  const centre = (button) => {
    const at = button.getBoundingClientRect();
    return [at.x + at.width / 2, at.y + at.height / 2];
  };
  const [x, y] = centre(from);
  let best = null, least = Infinity;
  for (const button of document.querySelectorAll(".host")) {
    const [atX, atY] = centre(button), ahead = (atX - x) * right + (atY - y) * down;
    const far = ahead + 3 * Math.abs((atX - x) * down + (atY - y) * right);
    if (ahead > 4 && far < least) [best, least] = [button, far];
  }
  if (!best) return;
  best.focus();
  show(best.parentNode.dataset.key);
}

// Asking weaver

async function look() {
  let wait = LOOK_MS;
  if (document.hidden) {
    heard = Date.now();
  } else {
    try {
      // At first without the token, since reading the connections takes weaver a second.
      const headers = token && mesh ? { Authorization: `Bearer ${token}` } : {};
      const answer = await fetch("map.json", { cache: "no-store", headers,
        signal: AbortSignal.timeout(SILENT_MS) });
      if (!answer.ok) throw new Error(await answer.text());
      if (!mesh && token) wait = 0;
      mesh = readMesh(await answer.json());
      asked = "Authorization" in headers;
      heard = Date.now();
      document.body.className = "";
      draw();
    } catch (error) {
      const seconds = Math.round((Date.now() - heard) / 1000);
      document.body.className = "stale";
      drawHeadline("wrong", `weaver has not answered for ${seconds} s`, mesh && mesh.self);
      render($("counts"), [["span", "", error.message]]);
    }
  }
  setTimeout(look, wait && Math.max(wait, PER_HOST_MS * (mesh ? mesh.hosts.length : 0)));
}

// `weave map` prints an address that ends with it. It leaves the address bar and stays in this tab.
function take() {
  token = location.hash.slice(1) || sessionStorage.getItem("token") || "";
  sessionStorage.setItem("token", token);
  history.replaceState(null, "", location.pathname);
}

function seek(words) {
  $("find").value = words;
  if (!mesh) return;
  draw();
  // In a narrow window the whole page would scroll, and the search field with it.
  if (words && $("mesh").scrollHeight > $("mesh").clientHeight) {
    document.querySelector(".host:not(.dim)")?.scrollIntoView({ block: "nearest" });
  }
}
addEventListener("keydown", (event) => {
  const host = event.target.closest && event.target.closest(".host"), arrow = STEPS[event.key];
  if (event.key === "/" && event.target !== $("find")) {
    $("find").focus();
  } else if (event.key === "Escape") {
    selected = null;
    seek("");
  } else if (host && arrow) {
    step(host, arrow);
  } else {
    return;
  }
  event.preventDefault();
});
$("find").addEventListener("input", () => seek($("find").value));
addEventListener("resize", () => mesh && draw());
addEventListener("hashchange", take);
take();
look();
