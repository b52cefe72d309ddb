// The text around the drawing: headline, problems, the selected host, and container connections.
const SHOWN = 40; // container connections
const NAMED = 12; // hosts in a list
const DETAILED = 3; // offline or unreachable hosts with a paragraph each
const VARIANTS = 20; // different messages of one code
const ICONS = { wrong: "crimson", unsure: "gray", fine: "seagreen" };
const ROLES = new Map([["exit", "exit host"], ["admin", "admin key"]]);

function drawHeadline(kind, words, host) {
  put($("verdict"), words).className = kind;
  document.title = host ? `${words} – ${host.title}` : words;
  const icon = `data:image/svg+xml,<svg xmlns='${SVG}' viewBox='0 0 2 2'>`
    + `<circle cx='1' cy='1' r='1' fill='${ICONS[kind]}'/></svg>`;
  if ($("icon").getAttribute("href") !== icon) $("icon").href = icon;
}

function drawCounts({ hosts }) {
  const byHealth = groupBy(hosts, (host) => host.health);
  render($("counts"), HEALTHS.map((health) => byHealth.has(health) && ["span", health,
    [["b", "", `${byHealth.get(health).length} ${health === "ok" ? "healthy" : health}`]]]));
}

// Buttons that select hosts. With `search`, the last one finds those that did not fit.
function chips(hosts, search, label = (host) => host.title) {
  const rest = `and ${hosts.length - NAMED} more`;
  return [
    ...hosts.slice(0, NAMED).map((host) => ["button", "chip", label(host), () => show(host.name)]),
    hosts.length > NAMED
      && (search ? ["button", "chip rest", rest, () => seek(search)] : ["small", "", rest])];
}

const staleWords = (host) => `stale, ${span(host.reportAgeSeconds)} old`;
const heading = (title, note) => ["h3", "", [["b", "", title], ["small", "", note]]];
const command = (host) => removal(host) && ["p", "", [
  ["small", "", "If it is permanently gone, " +
    (host.replaceable ? "replace it with weave invite --replace, or run:" : "run:")],
  ["code", "", removal(host)]]];
const lastSeen = (host) => host.lastSeenSeconds == null ? "never"
  : `${span(host.lastSeenSeconds)} ago`;

// Problems

function drawProblems(mesh, { words, hit }) {
  const wanted = (host) => !words || hit.has(host);
  const down = ["offline", "unreachable"].map((health) =>
    outage(health, mesh.hosts.filter((host) => host.health === health && wanted(host))));
  const matches = ({ about, condition }) => holds([condition, about.title, about.health,
    about.address, about.name, about.version], words);
  const groups = mesh.groups.filter((group) => !words || group.reports.some(matches));
  const omitted = mesh.hosts.filter((host) => wanted(host) && (host.conditionsOmitted
    || host.health === "degraded" && !host.conditions.some(isProblem)));
  const entriesOf = (problem) => groups.filter((group) => group.problem === problem)
    .map((group) => entry(group, mesh.hosts.length));
  const entries = [...down, ...entriesOf(true),
    omitted.length && { key: "omitted", kind: "note", parts: [
      heading("More conditions", count(omitted.length, "host")),
      ["p", "", "Not all conditions fit into the report. Run weave status on:"],
      ["p", "", chips(omitted)]] },
    ...entriesOf(false)];
  each($("problems"), entries.filter(Boolean), ({ key }) => key,
    () => document.createElement("div"), (box, { kind, parts }) => {
      box.className = `entry ${kind}`;
      render(box, parts);
    });
}

function outage(health, hosts) {
  const detail = (host) => {
    const reasons = removal(host) ? [] : host.observed.map(wording);
    const note = health === "unreachable" ? "in the mesh, but no traffic passes"
      : host.lastSeenSeconds == null ? "never seen" : `last seen ${lastSeen(host)}`;
    const reason = reasons[0] || !removal(host) && host.way.why;
    return ["div", "", [["p", "", [...chips([host]), ["span", "", note]]],
      reason && ["p", "", reason], command(host)]];
  };
  return hosts.length && { key: health, kind: "problem down", parts: [
    heading(health, count(hosts.length, "host")),
    ...(hosts.length > DETAILED ? [["p", "", chips(hosts, health)]] : hosts.map(detail))] };
}

// If the hosts' messages differ, the most common is shown, and each says whose it is.
function entry({ key, code, problem, stale, hosts, reports }, total) {
  const variants = [...groupBy(reports, ({ condition }) => wording(condition))]
    .sort((a, b) => b[1].length - a[1].length);
  const several = variants.length > 1 && reports.some(({ host }) => host !== reports[0].host);
  const message = ([text, [{ host }, ...more]]) => ["p", "", [several && ["small", "",
    `${host.title}${more.length ? ` and ${more.length} more` : ""}: `], ["span", "", text]]];
  const old = new Set(reports.map(({ host }) => host).filter(isStale));
  const label = (host) => old.has(host) ? `${host.title} (${staleWords(host)})` : host.title;
  const everywhere = !problem && !old.size && total > 1 && hosts.length === total;
  const note = [!problem && "advice", stale && "stale",
    everywhere ? "all hosts" : count(hosts.length, "host")];
  return { key, kind: problem && !stale ? "problem" : "note", parts: [
    heading(code, note.filter(Boolean).join(", ")), message(variants[0]),
    !everywhere && ["p", "", chips(hosts, code, label)],
    variants.length > 1 && ["details", "", [
      ["summary", "", count(variants.length - 1, "other message")],
      ...variants.slice(1, VARIANTS).map(message),
      variants.length > VARIANTS && ["small", "", "Select a host to see its own messages."]]]] };
}

// The selected host, or else this one

function drawCard(mesh, { chosen }) {
  const host = chosen || mesh.self;
  const condition = (one, age) => ["div", `entry ${isProblem(one) && !age ? "problem" : "note"}`, [
    heading(one.code, [!isProblem(one) && "advice", age].filter(Boolean).join(", ")),
    ["p", "", wording(one)]]];
  // This host's conditions are in the list of problems, right above.
  const conditions = !chosen ? [] : [...host.observed.map((one) => condition(one, "")),
    ...host.conditions.map((one) => condition(one, isStale(host) ? staleWords(host) : "")),
    host.conditionsOmitted && ["p", "", [["small", "",
      `${count(host.conditionsOmitted, "more condition")}: run weave status on that host.`]]]];
  const rows = [...healthRows(host), ...pathRows(host, mesh), ...roleRows(host, mesh)];
  $("card").className = chosen ? "chosen" : "";
  render($("card"), [
    ["div", "top", [["h2", "", host.nickname || host.name],
      chosen && ["button", "chip", "Close", () => choose(host.name)]]],
    ["div", "", [...conditions, command(host)]],
    ["dl", "", rows.filter(Boolean)
      .flatMap(([name, value]) => [["dt", "", name], ["dd", "", value]])]]);
}

function healthRows(host) {
  const health = { ok: "healthy", unreachable: "unreachable: no traffic passes",
    unknown: isStale(host) ? "unknown" : "unknown: Weave, an older Weft, or no report yet" };
  const age = isStale(host) ? ` (${staleWords(host)})` : "";
  return [["Health", (health[host.health] || host.health) + (isDown(host) ? "" : age)],
    host.lastSeenSeconds !== 0 && ["Last seen", lastSeen(host)],
    ["Version", host.version ? host.version + age : "unknown"],
    host.address && ["Address", host.address],
    host.meshAddresses.length > 0 && ["Mesh address", host.meshAddresses.join(", ")]];
}

function pathRows(host, { self, hosts, named }) {
  const { link, relay, words, why } = host.way;
  const others = hosts.filter((other) => other !== host && other.health !== "offline");
  const linked = others.filter((other) => host.linked.has(other));
  const apart = others.filter((other) => !host.linked.has(other));
  // Whichever list is shorter says more.
  const links = !linked.length ? [["Links", "none"]]
    : !apart.length ? [["Links", `${linked.length}, to all online hosts`]]
    : linked.length <= apart.length ? [["Links to", chips(linked)]]
    : [["Links", `${linked.length} of ${others.length}`], ["No link to", chips(apart)]];
  return [host !== self && ["Path", words], why && ["Reason", why],
    relay && ["Privacy", `${named(relay.by)} can${relay.readable ? "" : "not"} read the traffic`],
    link && ["Round trip", trip(link.roundTripMs) || "not measured"],
    link && ["Packet loss", link.lostPercent == null ? "not measured" : `${link.lostPercent} %`],
    link && ["Overlay", `${link.overlay}, MTU ${link.mtu}`], ...links,
    host.critical && ["Risk", "single point of failure: its loss would split the mesh"]];
}

function roleRows(host, { self, routes }) {
  const use = (route) => route.used === host ? ", in use"
    : route.used && !isDown(host) ? ", standby" : "";
  const containers = (host.containers || []).map((one) => {
    const name = one.names[0] || one.addresses[0] || one.id;
    return ["button", "chip", name, () => seek(name)];
  });
  const unnamed = (host.containerCount || 0) - containers.length;
  return [
    host.roles.length && ["Roles", host.roles.map((role) => ROLES.get(role) || role).join(", ")],
    ...(host === self ? routes.map((route) => ["Route", `${route.to}: ${route.why}`])
      : host.routes.map((route) => ["Gateway for", route.title + use(route)])),
    ["Owns", `${host.share} % of the addresses`], ["Peer name", host.name],
    containers.length ? ["Containers", [...containers,
      unnamed > 0 && ["small", "", `and ${unnamed} more`]]]
      : host.containerCount != null && ["Containers", String(host.containerCount)]];
}

// Container connections

function drawFlows({ self, named, flows: all }, flows) {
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
    const [ends, speed] = row.children, here = flow.fromHost === self.name;
    const other = here ? flow.toHost : flow.fromHost;
    put(ends.children[0], `${flow.from} → ${flow.to}:${flow.port}`);
    const notes = [other && other !== self.name && `${here ? "on" : "from"} ${named(other)}`,
      flow.resentPercent >= 1 && `${flow.resentPercent} % retransmitted`, flow.why];
    put(ends.children[1], notes.filter(Boolean).join(", "));
    const bits = rate(flow.bitsPerSecond) || "idle";
    put(speed, open(flow) ? bits : flow.state).className = open(flow) ? "" : "bad";
  });
  put($("more"), !all && token && !asked ? "Loading…"
    : !all ? `${token ? "weaver has restarted. " : ""}Only root sees connections. `
    + "Run weave map on this host and open the URL that it prints."
    : !flows.length ? "No connections right now."
    : flows.length > SHOWN ? `and ${flows.length - SHOWN} more: search to narrow the list` : "");
}
