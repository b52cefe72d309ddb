// What /map.json says about the mesh: each host's health, path and links, and the problems grouped
// by code. Nothing here touches the page.
const LOSSY = 2; // percent
const HEALTHS = ["offline", "unreachable", "degraded", "unknown", "ok"]; // worst first
const PEER_NAME = /^(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$/;
const PEER_LABEL = /(?:[0-9a-f]{2}:){5}[0-9a-f]{2}\(([^()]+)\)/g; // NAME(nickname)
const CRITICAL = "single-point-of-failure";

const isDown = (host) => host.health === "offline" || host.health === "unreachable";
const isProblem = (condition) => condition.severity !== "advice";
const isStale = (host) => host.reportAgeSeconds != null;
const wording = (condition) => condition.text.replace(PEER_LABEL, "$1");
// People paste this into a root shell, so it contains nothing but a checked peer name.
const removal = (host) => host.removable && PEER_NAME.test(host.name)
  ? `weave rmpeer ${host.name}` : "";

// Each host keeps its JSON as `raw`, and gets `title`, `way`, `linked` (a set of hosts), `routes`
// (of which it is a gateway), `observed` (this host's conditions about it while it is down) and
// `critical` (its loss would split the mesh).
function readMesh(data) {
  const domain = commonDomain(data.hosts);
  const all = data.hosts.map((raw) => ({
    ...raw, raw, title: raw.nickname ? raw.nickname.slice(0, raw.nickname.length - domain.length)
      || raw.nickname : raw.name,
    health: HEALTHS.includes(raw.health) ? raw.health : "unknown",
    conditions: raw.conditions || [], roles: raw.roles || [],
    linked: new Set(), routes: [], observed: [], critical: false,
  }));
  const byName = new Map(all.map((host) => [host.name, host])), self = byName.get(data.self);
  const named = (name) => byName.has(name) ? byName.get(name).title : name;
  for (const host of all) {
    for (const other of (host.neighbors || []).map((index) => all[index])) {
      if (!other || other === host) continue;
      host.linked.add(other);
      other.linked.add(host);
    }
  }
  const links = new Map(data.links.filter((link) => link.from === data.self)
    .map((link) => [link.to, link]));
  const relays = new Map(data.relayed.map((relay) => [relay.to, relay]));
  for (const host of all) {
    host.way = host === self ? { kind: "self", words: "this host" }
      : way(host, links.get(host.name), relays.get(host.name), named);
  }
  placeOwnConditions(data.conditions || [], self, all);
  const order = new Intl.Collator(undefined, { numeric: true });
  const hosts = [...all].sort((a, b) => order.compare(a.title, b.title));
  return { self, hosts, byName, named, routes: readRoutes(data.routes, byName, self),
    groups: groupConditions(hosts, byName), flows: data.flows };
}

// Left out of the titles if all nicknames end with it.
function commonDomain(hosts) {
  const nicknames = hosts.map((host) => host.nickname).filter(Boolean);
  const domain = nicknames.length > 1 ? nicknames[0].replace(/^[^.]*/, "") : "";
  return nicknames.every((name) => name.endsWith(domain)) ? domain : "";
}

// How this host reaches another: `kind` is the line's style, `words` say the same.
function way(host, link, relay, named) {
  const why = relay ? relay.why : link && link.why;
  if (isDown(host)) return { kind: "bad", why, words: "not connected" };
  if (relay && relay.direct) return { kind: "sealed", why, words: "direct path, encrypted" };
  if (relay) return { kind: "relay", relay, why, words: `through ${named(relay.by)}` };
  if (!link || link.state !== "established") {
    const words = link && link.state !== "failed" ? link.state : "not connected";
    return { kind: "bad", why, words };
  }
  const slow = ["sleeve", "tcp"].includes(link.overlay), lost = link.lostPercent || 0;
  const words = [lost && `${lost} % lost`, slow && (link.overlay === "tcp" ? "over TCP" : "slow"),
    !link.encrypted && "not encrypted"];
  const kind = slow || lost >= LOSSY ? "slow" : link.encrypted ? "sealed" : "plain";
  return { kind, link, why, words: words.filter(Boolean).join(", ") || "encrypted" };
}

// This host's full list also repeats that other hosts are down. Such a condition goes to the host
// that it is about, so that one outage is one entry. All others are this host's.
function placeOwnConditions(conditions, self, hosts) {
  const key = ({ code, subject }) => `${code} ${subject}`;
  const own = new Set(self.conditions.map(key)), down = hosts.filter(isDown);
  self.conditions = [];
  for (const condition of conditions) {
    const { code, subject } = condition;
    const repeated = isProblem(condition) && !own.has(key(condition));
    // A long list ends with a condition without a subject that counts the rest.
    if (repeated && !subject
      && down.some((host) => host.observed.some((one) => one.code === code))) continue;
    const about = repeated && subject
      && down.find((host) => [host.name, host.address].includes(subject.replace(/:\d{3,5}$/, ""))
        || host.name === subject);
    (about ? about.observed : self.conditions).push(condition);
  }
  self.conditionsOmitted = 0; // only its report is limited
}

// Routed networks first, then exits. `used` is the gateway that this host's traffic takes.
function readRoutes(routes, byName, self) {
  const distinct = groupBy(routes, (route) => [route.to, route.state, route.gateways].join());
  return [...distinct].map(([key, [raw]]) => {
    const route = { ...raw, raw, key,
      title: raw.exit ? raw.to.replace("default", "Internet") : raw.to,
      via: raw.gateways.map((name) => byName.get(name)).filter(Boolean),
      used: raw.state === "gateway" ? self : byName.get(raw.by) };
    for (const host of route.via) host.routes.push(route);
    return route;
  }).sort((a, b) => Boolean(a.exit) - Boolean(b.exit));
}

// One group for each code: current problems, then stale ones, then advice; the widest first.
function groupConditions(hosts, byName) {
  const reports = hosts.flatMap((host) => host.conditions.map((condition) => {
    const critical = condition.code === CRITICAL && byName.get(condition.subject);
    if (critical && !isStale(host)) critical.critical = true;
    return { host, condition, about: critical || host };
  }));
  const groups = groupBy(reports, ({ condition }) => `${isProblem(condition)} ${condition.code}`);
  const rank = (group) => 2 * !group.problem + group.stale;
  return [...groups].map(([key, members]) => ({
    key, reports: members, code: members[0].condition.code,
    problem: isProblem(members[0].condition), stale: members.every(({ host }) => isStale(host)),
    hosts: [...new Set(members.map(({ about }) => about))],
  })).sort((a, b) => rank(a) - rank(b) || b.hosts.length - a.hosts.length);
}

const hasProblem = (host) => isDown(host) || host.health === "degraded"
  || host.conditions.some(isProblem);

// The headline, and its style. It is green only if every host is known to be healthy.
function verdict({ hosts, self }) {
  const n = hosts.filter(hasProblem).length;
  if (n) {
    const which = hosts.length === 1 ? "This host" : `${n} of ${hosts.length} hosts`;
    return ["wrong", `${which} ${n === 1 ? "has" : "have"} problems`];
  }
  if (self.conditions.some(({ code }) => code === "starting")) return ["unsure", "Starting"];
  const unsure = hosts.some((host) => host.health === "unknown" || isStale(host));
  return unsure ? ["unsure", "No known problems"] : ["fine", "No problems"];
}

// A host's health in a few words; empty if there is nothing to report.
function healthWords(host) {
  if (host.health === "offline") {
    return host.lastSeenSeconds == null ? "offline, never seen"
      : `offline for ${span(host.lastSeenSeconds)}`;
  }
  if (host.health === "unreachable") return "unreachable";
  const codes = [...new Set(host.conditions.filter(isProblem).map(({ code }) => code))];
  const words = host.health === "unknown" ? "health unknown"
    : codes.length > 1 ? `${codes[0]} +${codes.length - 1}`
    : codes[0] || (host.health === "degraded" ? "degraded" : "");
  return [words, isStale(host) && `report ${span(host.reportAgeSeconds)} old`]
    .filter(Boolean).join(", ");
}
