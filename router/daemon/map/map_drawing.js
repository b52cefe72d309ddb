// The drawing: this host on top, the others in two columns, networks below, and lines between them.
// A mesh that is too large for that becomes a board of names, grouped by health.
const MANY = 50; // other hosts from which there is a board, however tall the window is
const AROUND = 230, NETWORKS = 110; // pixels of height: around the columns, and for networks
const TALL = 54, FLAT = 27; // pixels for a host with two lines of text, and with one
const FEW = 16; // other hosts with two lines of text
const TROUBLED = 15; // hosts with problems that the board shows with details
const DRAWN = 100; // links between other hosts; of more, only the selected host's are drawn

function drawMesh(mesh, view) {
  const others = mesh.hosts.filter((host) => host !== mesh.self);
  const room = innerHeight - AROUND - (mesh.routes.length ? NETWORKS : 0);
  const rows = Math.ceil(others.length / 2);
  const few = others.length <= FEW && (rows <= 4 || rows * TALL <= room);
  const many = !few && (others.length >= MANY || rows * FLAT > room);
  const focused = document.activeElement.closest(".host");
  $("mesh").className = few ? "few" : many ? "many" : "some";
  const lists = { hub: [mesh.self], left: [], right: [], troubled: [], unknown: [], healthy: [],
    ...(many ? board(others) : columns(others)) };
  for (const [id, hosts] of Object.entries(lists)) drawHosts($(id), hosts, view);
  $("troubled").className = lists.troubled.length > TROUBLED ? "names" : "";
  const lengths = others.map((host) => host.title.length).sort((a, b) => a - b);
  $("mesh").style.setProperty("--name", `${(lengths[Math.floor(lengths.length * .9)] || 0) + 3}ch`);
  drawNetworks(mesh.routes, view);
  const pairs = otherLinks(others);
  caption(mesh, view, many || pairs.length > DRAWN);
  drawLines(many ? [] : lines(mesh, view, pairs));
  // A host whose health changes moves to another list.
  if (focused && !focused.isConnected) focusHost(focused.parentNode.dataset.key);
}

function focusHost(name) {
  [...document.querySelectorAll(".host")].find((button) => button.parentNode.dataset.key === name)
    ?.focus({ preventScroll: true });
}

// By name, but gateways last, next to their networks. A narrow window has one list and no lines.
function columns(others) {
  if (getComputedStyle($("lines")).display === "none") return { left: others };
  const plain = others.filter((host) => !host.routes.length);
  const gateways = others.filter((host) => host.routes.length);
  const split = Math.ceil(gateways.length / 2), half = Math.ceil(others.length / 2) - split;
  return { left: [...plain.slice(0, half), ...gateways.slice(0, split)],
    right: [...plain.slice(half), ...gateways.slice(split)] };
}

function board(others) {
  const rest = others.filter((host) => !hasProblem(host));
  return {
    troubled: others.filter(hasProblem)
      .sort((a, b) => HEALTHS.indexOf(a.health) - HEALTHS.indexOf(b.health)),
    unknown: rest.filter((host) => host.health === "unknown"),
    healthy: rest.filter((host) => host.health === "ok"),
  };
}

function drawHosts(list, hosts, { chosen, bits, hit, stop }) {
  const make = () => {
    const item = document.createElement("li"), button = add(item, "button");
    for (const tag of ["b", "i", "small", "span"]) add(button, tag);
    button.addEventListener("click", () => choose(item.dataset.key));
    return item;
  };
  each(list, hosts, (host) => host.name, make, (item, host) => {
    const { kind, link, words } = host.way, button = item.firstChild, health = healthWords(host);
    const path = isDown(host) || health && words === "encrypted" ? "" : words;
    const state = (kind === "self" ? [path, health] : [health, path]).filter(Boolean).join(", ");
    const roles = ["gateway", "exit"].filter((role) => host.roles.includes(role));
    const figure = rate(bits.get(host.name) || 0) || trip(link && link.roundTripMs);
    [host.title, roles.join(", "), state, health ? "" : figure]
      .forEach((text, index) => put(button.children[index], text));
    const apart = chosen && chosen !== host && !chosen.linked.has(host);
    button.className = ["host", host.health, kind, !health && words === "encrypted" && "quiet",
      chosen && chosen.linked.has(host) && "linked", apart && "apart", !hit.has(host) && "dim"]
      .filter(Boolean).join(" ");
    button.title = `${host.nickname || host.name}: ${state}`;
    button.tabIndex = host === stop ? 0 : -1;
    button.setAttribute("aria-pressed", host === chosen);
  });
}

function drawNetworks(routes, { found }) {
  render($("networks"), routes.map((route) => {
    const gateways = route.via.map((host) => host.title
      + (isDown(host) ? ` (${host.health})` : "")).join(", ");
    const broken = route.state === "unreachable";
    const words = broken ? "no working gateway" : `${route.exit ? "exit " : ""}via ${gateways}`;
    const kind = `network${broken ? " broken" : ""}${found.has(route) ? "" : " dim"}`;
    const click = () => seek($("find").value === route.to ? "" : route.to);
    return ["li", "", [["button", kind, [["b", "", route.title], ["small", "", words]], click]]];
  }));
  routes.forEach((route, index) => { $("networks").children[index].title = route.why; });
}

// Each link between two of these hosts, once.
function otherLinks(others) {
  const later = new Set(others);
  return others.flatMap((host) => {
    later.delete(host);
    return [...host.linked].filter((other) => later.has(other)).map((other) => [host, other]);
  });
}

function caption({ hosts }, { chosen }, hidden) {
  const online = hosts.filter((host) => host.health !== "offline").length;
  const links = hosts.reduce((sum, host) => sum + host.linked.size, 0) / 2;
  const full = online > 2 && links === online * (online - 1) / 2;
  const parts = [count(links, "link") + (full ? " (full mesh)" : "")];
  for (const [kind, words] of [["relay", "relayed"], ["slow", "slow or lossy"]]) {
    const n = hosts.filter((host) => host.way.kind === kind).length;
    if (n) parts.push(`${count(n, "host")} ${words}`);
  }
  put($("caption"), chosen ? `${chosen.title} has ${count(chosen.linked.size, "link")}`
    : parts.join(", ") + (hidden ? ". Select a host to see its links." : ""));
}

// Lines

// Where lines attach: for a host in a column its inner edge, with `out` pointing to the middle.
function anchors() {
  const area = $("mesh"), origin = area.getBoundingClientRect(), ends = new Map();
  const box = (node) => {
    const at = node.getBoundingClientRect();
    return new DOMRect(at.x - origin.x + area.scrollLeft, at.y - origin.y + area.scrollTop,
      at.width, at.height);
  };
  const hub = box($("hub").firstChild), middle = hub.x + hub.width / 2;
  const spread = Math.min(hub.width / 2, middle - box($("left")).right - 12);
  for (const [id, out] of [["left", 1], ["right", -1]]) {
    [...$(id).children].forEach((item, index, items) => {
      const at = box(item), aside = (items.length - index) / (items.length + 1) * spread;
      ends.set(item.dataset.key, { out, x: out > 0 ? at.right : at.left, y: at.y + at.height / 2,
        hub: { x: middle - out * aside, y: hub.bottom } });
    });
  }
  return { ends, hub: { x: middle, y: hub.bottom }, floor: box($("left")).bottom,
    networks: [...$("networks").children].map(box) };
}

// An arc within a column, or an S from one column to the other.
function between(a, b) {
  const bend = a.out === b.out ? 22 + Math.abs(a.y - b.y) / 5 : Math.abs(a.x - b.x) / 3;
  return `M${a.x},${a.y} C${a.x + a.out * bend},${a.y} ${b.x + b.out * bend},${b.y} ${b.x},${b.y}`;
}

function lines(mesh, { chosen, bits, hit, found }, pairs) {
  const { ends, hub, floor, networks } = anchors(), out = [];
  const line = (key, kind, ours, d, width) => {
    const faint = !ours.every((host) => hit.has(host)) || chosen && !ours.includes(chosen)
      && !(chosen === mesh.self && ours.length === 1);
    out.push({ key, kind: kind + (faint ? " dim" : ""), d, width });
  };
  for (const pair of pairs) {
    const picked = pair.includes(chosen), [a, b] = pair.map((host) => host.name);
    if (!picked && pairs.length > DRAWN) continue;
    line(`link ${a} ${b}`, picked ? "other picked" : pairs.length > 20 ? "other dense" : "other",
      pair, between(ends.get(a), ends.get(b)), picked ? 1.5 : 1);
  }
  for (const [name, to] of ends) {
    const host = mesh.byName.get(name), { kind, relay } = host.way;
    const via = relay && ends.get(relay.by), from = to.hub;
    const d = via ? between(via, to)
      : `M${from.x},${from.y} C${from.x},${to.y} ${from.x},${to.y} ${to.x},${to.y}`;
    const traffic = Math.log10(1 + (bits.get(name) || 0) / 1e5);
    line(`path ${name}`, kind, [host], d, kind === "relay" ? 3 : 1.2 + .45 * traffic);
  }
  // Lines to a second row of networks would cross the first.
  if (networks.some((at) => at.y !== networks[0].y)) return out;
  mesh.routes.forEach((route, index) => {
    const x = networks[index].x + networks[index].width / 2, y = networks[index].y;
    for (const host of route.via) {
      const from = ends.get(host.name), half = (floor + y) / 2;
      const turn = from ? from.x + from.out * Math.min(44, 14 + (floor - from.y) / 5) : hub.x;
      const down = from ? `M${from.x},${from.y + 8} Q${turn},${from.y + 8} ${turn},${floor}`
        : `M${hub.x},${hub.y} V${floor}`;
      const idle = isDown(host) || route.state === "unreachable"
        || route.used && route.used !== host;
      const faint = !found.has(route) || chosen && chosen !== host;
      out.push({ key: `route ${route.key} ${host.name}`, width: 1.6,
        kind: `route${idle ? " standby" : ""}${faint ? " dim" : ""}`,
        d: `${down} C${turn},${half} ${x},${half} ${x},${y}` });
    }
  });
  return out;
}

function drawLines(all) {
  const make = () => document.createElementNS(SVG, "path");
  each($("lines"), all, ({ key }) => key, make, (path, { kind, d, width }) => {
    path.setAttribute("class", kind);
    path.setAttribute("d", d);
    path.setAttribute("stroke-width", width);
  });
}
