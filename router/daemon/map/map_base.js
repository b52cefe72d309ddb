"use strict";
// Text and DOM helpers. Text from other hosts enters the page by textContent alone.
const $ = (id) => document.getElementById(id);
const SVG = "http://www.w3.org/2000/svg";
const UNSEARCHED = new Set(["id", "neighbors", "lastSeenSeconds", "reportAgeSeconds"]);

const count = (n, word) => `${n} ${word}${n === 1 ? "" : "s"}`;
// Whether any text below `value` contains the words.
const holds = (value, words) => value !== null && typeof value === "object"
  ? Object.entries(value).some(([key, one]) => !UNSEARCHED.has(key) && holds(one, words))
  : ["string", "number"].includes(typeof value) && String(value).toLowerCase().includes(words);
const short = (n) => n < 10 ? n.toFixed(1) : Math.round(n);
const trip = (ms) => ms == null ? "" : `${short(ms)} ms`;
function rate(bits) {
  for (const [size, unit] of [[1e9, "Gbit/s"], [1e6, "Mbit/s"], [1e3, "kbit/s"]]) {
    if (bits >= size) return `${short(bits / size)} ${unit}`;
  }
  return "";
}
function span(seconds) {
  for (const [size, unit] of [[86400, "d"], [3600, "h"], [60, "min"]]) {
    if (seconds >= size) return `${Math.floor(seconds / size)} ${unit}`;
  }
  return `${Math.floor(seconds)} s`;
}
function groupBy(items, key) {
  const groups = new Map();
  for (const item of items) {
    if (!groups.has(key(item))) groups.set(key(item), []);
    groups.get(key(item)).push(item);
  }
  return groups;
}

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

// Brings the children of `node` in line with `parts`, each [tag, class, text or parts, click].
// Elements stay where they can, and with them focus, selected text and open <details>.
function render(node, parts) {
  const wanted = parts.filter(Boolean).map((part, index) => ({ part, index }));
  each(node, wanted, ({ part, index }) => `${index} ${part[0]} ${typeof part[2]}`,
    ({ part }) => document.createElement(part[0]), (child, { part: [, kind, content, click] }) => {
      child.className = kind;
      child.onclick = click || null;
      if (typeof content === "string") put(child, content);
      else render(child, content);
    });
}
