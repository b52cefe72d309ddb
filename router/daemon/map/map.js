"use strict";
// Draws /map.json, again every two seconds. What others wrote enters the page by textContent alone.
const $ = (id) => document.getElementById(id);
const SVG = "http://www.w3.org/2000/svg";
const FEW = 14; // other hosts that have two lines each
const MANY = 50; // from here on they are a board of names, and if two columns would not fit
const ROW = 15, AROUND = 130; // pixels: of such a column for each host, of all else
const TROUBLED = 12; // hosts above the board
const SHOWN = 40; // conversations
const NAMED = 8; // hosts in a sentence
const LOOK_MS = 2000;
const PER_HOST_MS = 10; // a map of many hosts takes weaver longer
const SILENT_MS = 30000;
const LOSSY = 2; // percent
const STEPS = { ArrowUp: [0, -1], ArrowDown: [0, 1], ArrowLeft: [-1, 0], ArrowRight: [1, 0] };
let data = null, chosen = null, token = "", asked = false, heard = Date.now(), domain = "";

// Text

function title(host) {
  const name = host.nickname || host.name;
  return domain && name.endsWith(domain) ? name.slice(0, -domain.length) : name;
}
function named(name) {
  const host = data.hosts.find((one) => one.name === name);
  return host ? title(host) : name;
}
const count = (n, word) => `${n} ${word}${n === 1 ? "" : "s"}`;
// Whether a text below `value` has the words; ids are for programs.
const holds = (value, words) => value !== null && typeof value === "object"
  ? Object.entries(value).some(([key, one]) => key !== "id" && holds(one, words))
  : ["string", "number"].includes(typeof value) && String(value).toLowerCase().includes(words);
const short = (n) => n < 10 ? n.toFixed(1) : Math.round(n);
const trip = (ms) => ms == null ? "" : `${short(ms)} ms`;
function rate(bits) {
  for (const [size, unit] of [[1e9, "Gbit/s"], [1e6, "Mbit/s"], [1e3, "kbit/s"]]) {
    if (bits >= size) return `${short(bits / size)} ${unit}`;
  }
  return "";
}

// Elements

function add(parent, tag, text = "", kind = "") {
  const node = document.createElement(tag);
  node.className = kind;
  node.textContent = text;
  parent.append(node);
  return node;
}
function put(node, text) {
  if (node.textContent !== text) node.textContent = text;
  return node;
}
// One child for each item. It stays from look to look, and with it focus and selection.
function each(parent, items, key, make, fill) {
  const old = new Map([...parent.children].map((node) => [node.dataset.key, node]));
  const keys = items.map(key), wanted = new Set(keys);
  for (const [name, node] of old) if (!wanted.has(name)) node.remove();
  items.forEach((item, index) => {
    const node = old.get(keys[index]) || make(item);
    node.dataset.key = keys[index];
    const there = parent.children[index];
    if (there !== node) parent.insertBefore(node, there || null);
    if (fill) fill(node, item);
  });
}

// How this host reaches another: `kind` is the colour, `words` say it.
function way(host) {
  if (host.name === data.self) return { kind: "self", words: "this host" };
  const relay = data.relayed.find((one) => one.to === host.name);
  if (relay && relay.direct) {
    return { kind: "sealed", why: relay.why, words: "direct path, encrypted" };
  }
  if (relay) return { kind: "relay", relay, why: relay.why, words: `through ${named(relay.by)}` };
  const link = data.links.find((one) => one.from === data.self && one.to === host.name);
  const why = link && link.why;
  if (!link || link.state !== "established") {
    const tries = link && link.state !== "failed" ? link.state : "not connected";
    return { kind: "bad", why, words: host.reachable ? tries : "unreachable" };
  }
  const slow = ["sleeve", "tcp"].includes(link.overlay), lost = link.lostPercent || 0;
  const words = [lost && `${lost} % lost`, slow && (link.overlay === "tcp" ? "over TCP" : "slow"),
    !link.encrypted && "not encrypted"];
  const kind = slow || lost >= LOSSY ? "slow" : link.encrypted ? "sealed" : "plain";
  return { kind, link, why, words: words.filter(Boolean).join(", ") || "encrypted" };
}

function draw() {
  const self = data.hosts.find((host) => host.name === data.self);
  const nicknames = data.hosts.map((host) => host.nickname).filter(Boolean);
  domain = nicknames.length > 1 ? nicknames[0].replace(/^[^.]*/, "") : "";
  if (!nicknames.every((name) => name.endsWith(domain))) domain = "";
  const order = new Intl.Collator(undefined, { numeric: true });
  const others = data.hosts.filter((host) => host !== self)
    .sort((a, b) => order.compare(title(a), title(b)));
  const ways = new Map(data.hosts.map((host) => [host.name, way(host)]));
  if (!ways.has(chosen)) chosen = null;

  const words = $("find").value.trim().toLowerCase();
  const flows = (data.flows || []).filter((flow) => !words
    || holds([flow, named(flow.fromHost), named(flow.toHost)], words));
  const bits = new Map(); // exchanged with each host; of what was looked for, if something was
  for (const flow of flows) {
    for (const end of new Set([flow.fromHost, flow.toHost])) {
      bits.set(end, (bits.get(end) || 0) + flow.bitsPerSecond);
    }
  }
  const hit = new Set(data.hosts.map((host) => host.name));
  for (const host of data.hosts) {
    if (words && !bits.has(host.name) && !holds(host, words)) hit.delete(host.name);
  }

  head(others, ways);
  problems();
  mesh(self, others, { ways, bits, hit });
  card(data.hosts.find((host) => host.name === chosen) || self, ways);
  const about = chosen === data.self ? null : chosen;
  talk(about ? flows.filter((flow) => flow.fromHost === about || flow.toHost === about) : flows);
}

// The map

function mesh(self, others, view) {
  const many = others.length >= Math.min(MANY, (innerHeight - AROUND) / ROW);
  const half = Math.ceil(others.length / 2);
  $("mesh").className = many ? "many" : others.length > FEW ? "some" : "few";
  side("hub", [self], view);
  side("left", many ? others : others.slice(0, half), view);
  // Of a board, those that not all is well with are shown twice: above it with words.
  const troubled = (host) => ["bad", "relay", "slow"].includes(view.ways.get(host.name).kind);
  side("right", many ? others.filter(troubled).slice(0, TROUBLED) : others.slice(half), view);
  const lengths = others.map((host) => title(host).length).sort((a, b) => a - b);
  $("left").style.columnWidth = `${lengths[Math.floor(lengths.length * .9)] + 3}ch`;
  if (!many) lines(view);
}

function side(id, hosts, { ways, bits, hit }) {
  const make = () => {
    const item = document.createElement("li"), button = add(item, "button");
    for (const tag of ["b", "span", "small", "span"]) add(button, tag);
    button.addEventListener("click", () => choose(item.dataset.key));
    return item;
  };
  each($(id), hosts, (host) => host.name, make, (item, host) => {
    const { kind, link, words } = ways.get(host.name), button = item.firstChild;
    const speed = rate(bits.get(host.name) || 0);
    const texts = [title(host), speed, words, trip(link && link.roundTripMs)];
    texts.forEach((text, index) => put(button.children[index], text));
    button.className = `host ${kind}${speed && " busy"}${hit.has(host.name) ? "" : " dim"}`;
    button.title = `${host.nickname || host.name}, ${host.address}: ${words}`;
    button.tabIndex = host.name === (chosen || data.self) ? 0 : -1;
    button.setAttribute("aria-pressed", host.name === chosen);
  });
}

// To each host from this one, or from the host that relays for it.
function lines({ ways, bits, hit }) {
  const area = $("mesh"), box = area.getBoundingClientRect(), ends = new Map();
  const hub = $("hub").firstChild.getBoundingClientRect();
  const x = (at) => at - box.left + area.scrollLeft, y = (at) => at - box.top + area.scrollTop;
  const top = y(hub.top);
  for (const [id, out] of [["left", 1], ["right", -1]]) {
    const items = [...$(id).children];
    items.forEach((item, index) => {
      const at = item.getBoundingClientRect(), part = (index + 1) / (items.length + 1);
      ends.set(item.dataset.key, {
        out, x: x(out > 0 ? at.right : at.left), y: y(at.top + at.height / 2),
        hub: { out: -out, x: x(out > 0 ? hub.left : hub.right), y: y(hub.top + hub.height * part) },
      });
    });
  }
  const make = () => document.createElementNS(SVG, "path");
  each($("lines"), [...ends], ([name]) => name, make, (path, [name, to]) => {
    const { kind, relay } = ways.get(name), from = relay && ends.get(relay.by) || to.hub;
    const faint = !hit.has(name) || chosen && chosen !== data.self && chosen !== name;
    const traffic = Math.log10(1 + (bits.get(name) || 0) / 1e5);
    let bends = [from.y, to.y];
    if (from !== to.hub && from.out !== to.out) { // over this host, since not through it
      const low = Math.max(...bends, top), over = top - 60 - .75 * (low - top);
      bends = [Math.min(...bends, over), Math.min(...bends, over)];
    }
    path.setAttribute("class", `${kind}${faint ? " dim" : ""}`);
    path.setAttribute("d", `M${from.x},${from.y} C${from.x + from.out * 60},${bends[0]} `
      + `${to.x + to.out * 60},${bends[1]} ${to.x},${to.y}`);
    path.setAttribute("stroke-width", kind === "relay" ? 4 : 1.6 + 1.5 * traffic);
  });
}

function choose(name) {
  chosen = name === chosen ? null : name;
  draw();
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
  chosen = best.parentNode.dataset.key;
  draw();
  best.focus();
}

// The words

function head(others, ways) {
  const wrong = data.degraded.length, verdict = wrong ? count(wrong, "problem") : "No problems";
  const parts = [count(data.hosts.length, "host")];
  for (const [kind, words] of [["bad", "not connected"], ["relay", "relayed"],
    ["slow", "slow or lossy"]]) {
    const n = others.filter((host) => ways.get(host.name).kind === kind).length;
    if (n) parts.push(`${n} ${words}`);
  }
  put($("verdict"), verdict).className = wrong ? "wrong" : "";
  put($("counts"), parts.join(", "));
  document.title = `${verdict} – ${named(data.self)}`;
  const icon = `data:image/svg+xml,<svg xmlns='${SVG}' viewBox='0 0 2 2'>`
    + `<circle cx='1' cy='1' r='1' fill='${wrong ? "crimson" : "seagreen"}'/></svg>`;
  if ($("icon").getAttribute("href") !== icon) $("icon").href = icon;
}

// The sentences of `weave status`: what is wrong, then why, and the command that fixes it. A peer's
// nickname may look like one, and people copy it: it counts only if it names the peer by its MAC.
function problems() {
  each($("problems"), data.degraded, (text) => text, (text) => {
    const fix = text.match(/^((?:[0-9a-f]{2}:){5}[0-9a-f]{2}).* run: (weave rmpeer \1)$/s);
    const command = fix ? fix[2] : "";
    const plain = text.slice(0, text.length - command.length)
      .replace(/(?:[0-9a-f]{2}:){5}[0-9a-f]{2}\((.+?)\)/g, "$1");
    const [, what, rest] = plain.match(/^(.*?)(?:[;:] (.*))?$/s);
    const box = document.createElement("div");
    box.className = "problem";
    add(box, "b", what);
    if (rest) add(box, "span", rest);
    if (command) add(box, "code", command);
    return box;
  });
}

function card(host, ways) {
  const { link, relay, words, why } = ways.get(host.name), rows = [["Address", host.address]];
  if (host.name !== data.self) rows.push(["Path", words]);
  if (why) rows.push(["Reason", why]);
  if (relay) {
    rows.push(["Privacy", relay.readable ? `${named(relay.by)} can read the traffic`
      : `${named(relay.by)} cannot read the traffic`]);
  }
  if (link) {
    rows.push(["Round trip", trip(link.roundTripMs) || "not measured"],
      ["Packet loss", link.lostPercent == null ? "not measured" : `${link.lostPercent} %`],
      ["Overlay", `${link.overlay}, MTU ${link.mtu}`]);
  }
  const apart = data.links.filter((one) => one.from !== data.self
    && [one.from, one.to].includes(host.name))
    .map((one) => one.from === host.name ? one.to : one.from);
  if (apart.length) {
    const names = apart.slice(0, NAMED).map(named).join(", "), rest = apart.length - NAMED;
    rows.push(["No link with", rest > 0 ? `${names} and ${rest} more` : names]);
  }
  for (const route of data.routes) {
    if (host.name === data.self) {
      rows.push(["Route", `${route.to}: ${route.why}`]);
    } else if (route.gateways.includes(host.name)) {
      rows.push(["Gateway for", route.to + (route.by === host.name ? ", in use" : "")]);
    }
  }
  rows.push(["Owns", `${host.share} % of the addresses`], ["Name", host.name]);
  const box = $("card"), held = host.containers || [];
  const said = JSON.stringify([title(host), rows, held]);
  if (box.dataset.said === said) return;
  const focused = box.contains(document.activeElement) ? document.activeElement.textContent : "";
  box.dataset.said = said;
  box.replaceChildren();
  add(box, "h2", host.nickname || host.name);
  const list = add(box, "dl");
  for (const [name, text] of rows) {
    add(list, "dt", name);
    add(list, "dd", text);
  }
  if (!held.length) return;
  add(list, "dt", "Containers");
  const all = add(list, "dd");
  for (const one of held) {
    const name = one.names[0] || one.addresses[0] || one.id;
    const button = add(all, "button", name);
    button.addEventListener("click", () => seek(name));
    if (name === focused) button.focus(); // nobody loses the focus to a new figure
  }
}

function talk(flows) {
  const open = (flow) => flow.state === "open";
  flows.sort((a, b) => open(a) - open(b) || b.bitsPerSecond - a.bitsPerSecond);
  const key = (flow) => [flow.fromAddress, flow.toAddress, flow.port, flow.protocol, flow.state]
    .join();
  const make = () => {
    const row = document.createElement("tr"), ends = add(row, "td");
    add(ends, "span");
    add(ends, "small");
    add(row, "td");
    return row;
  };
  each($("flows"), flows.slice(0, SHOWN), key, make, (row, flow) => {
    const [ends, speed] = row.children, here = flow.fromHost === data.self;
    const other = here ? flow.toHost : flow.fromHost;
    put(ends.children[0], `${flow.from} → ${flow.to}:${flow.port}`);
    const notes = [other && other !== data.self && `${here ? "on" : "from"} ${named(other)}`,
      flow.resentPercent >= 1 && `${flow.resentPercent} % retransmitted`, flow.why];
    put(ends.children[1], notes.filter(Boolean).join(", "));
    const bits = rate(flow.bitsPerSecond) || "idle";
    put(speed, open(flow) ? bits : flow.state).className = open(flow) ? "" : "bad";
  });
  put($("more"), !data.flows && token && !asked ? "Loading…"
    : !data.flows ? `${token ? "weaver has restarted. " : ""}Only root sees connections. `
    + "Run weave map on this host and open the URL that it prints."
    : !flows.length ? "No connections right now."
    : flows.length > SHOWN ? `and ${flows.length - SHOWN} more: search to narrow the list` : "");
}

// Asking weaver

async function look() {
  let wait = LOOK_MS;
  if (document.hidden) {
    heard = Date.now();
  } else {
    try {
      // At first without the token, since reading the connections takes weaver a second.
      const headers = token && data ? { Authorization: `Bearer ${token}` } : {};
      const answer = await fetch("map.json", { cache: "no-store", headers,
        signal: AbortSignal.timeout(SILENT_MS) });
      if (!answer.ok) throw new Error(await answer.text());
      if (!data && token) wait = 0;
      data = await answer.json();
      asked = "Authorization" in headers;
      heard = Date.now();
      document.body.className = "";
      draw();
    } catch (error) {
      const seconds = Math.round((Date.now() - heard) / 1000);
      document.body.className = "stale";
      put($("verdict"), `weaver has not answered for ${seconds} s`).className = "wrong";
      put($("counts"), error.message);
    }
  }
  setTimeout(look, wait && Math.max(wait, PER_HOST_MS * (data ? data.hosts.length : 0)));
}

// `weave map` prints an address that ends with it. It leaves the address bar and stays in this tab.
function take() {
  token = location.hash.slice(1) || sessionStorage.getItem("token") || "";
  sessionStorage.setItem("token", token);
  history.replaceState(null, "", location.pathname);
}

function seek(words) {
  $("find").value = words;
  if (data) draw();
}
addEventListener("keydown", (event) => {
  const host = event.target.closest && event.target.closest(".host"), arrow = STEPS[event.key];
  if (event.key === "/" && event.target !== $("find")) {
    $("find").focus();
  } else if (event.key === "Escape") {
    chosen = null;
    seek("");
  } else if (host && arrow) {
    step(host, arrow);
  } else {
    return;
  }
  event.preventDefault();
});
$("find").addEventListener("input", () => seek($("find").value));
addEventListener("resize", () => data && draw());
addEventListener("hashchange", take);
take();
look();
