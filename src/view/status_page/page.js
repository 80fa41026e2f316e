// Keeps the status page up to date. The server sends an event every second, with the parts that have changed.
"use strict";

// After this time without an event, the page is marked as outdated and connects again.
const SILENCE_MS = 6000;

const main = document.querySelector("main");
// Ages use the clock of the server, because the clock of the browser can differ.
let clockOffset = Date.parse(document.body.dataset.now) - Date.now();
let events;
let silence;

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function age(seconds) {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

function showAges() {
  for (const time of document.querySelectorAll("time.age")) {
    const seconds = Math.floor((Date.now() + clockOffset - Date.parse(time.dateTime)) / 1000);
    setText(time, `${age(Math.max(seconds, 0))} ago`);
  }
}

function showConnection(isLive) {
  document.body.className = isLive ? "live" : "outdated";
  setText(document.getElementById("connection"), isLive ? "Live" : "Not connected: outdated");
}

function replaceParts(parts, order) {
  const focused = document.activeElement.closest("main > section");
  for (const [id, html] of Object.entries(parts)) {
    const part = document.getElementById(id) ?? main.appendChild(document.createElement("section"));
    part.outerHTML = html;
  }
  if (order) main.replaceChildren(...order.map((id) => document.getElementById(id)));
  if (focused && document.activeElement === document.body) {
    document.getElementById(focused.id)?.querySelector("a")?.focus({ preventScroll: true });
  }
}

function expectEvent() {
  clearTimeout(silence);
  silence = setTimeout(() => {
    showConnection(false);
    connect();
  }, SILENCE_MS);
}

function update(event) {
  const { now, title, parts, order } = JSON.parse(event.data);
  clockOffset = Date.parse(now) - Date.now();
  document.title = title;
  replaceParts(parts, order);
  showAges();
  showConnection(true);
  expectEvent();
}

// A browser opens only six connections to a server, so a hidden tab closes its own.
function connect() {
  events?.close();
  if (document.hidden) {
    document.title = document.title.replace(/^(\(paused\) )?/, "(paused) ");
    return;
  }
  events = new EventSource(`${location.origin}${location.pathname}?events`);
  events.onmessage = update;
  expectEvent();
}

document.addEventListener("visibilitychange", connect);
setInterval(showAges, 1000);
showAges();
connect();
