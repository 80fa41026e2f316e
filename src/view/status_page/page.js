// Keeps the status page up to date. The server sends an event every second, with the parts that have changed.
"use strict";

// After this time without an event, the page is marked as outdated and connects again.
const SILENCE_MS = 6000;
// A browser opens only six connections to a server, so a hidden tab takes one event at this interval.
const HIDDEN_MS = 20000;

const main = document.querySelector("main");
const icon = document.querySelector("link[rel=icon]");
// Ages use the clock of the server, because the clock of the browser can differ.
let clockOffset = Date.parse(document.body.dataset.now) - Date.now();
let events;
let timer;

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function age(seconds) {
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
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

function showOutdated() {
  showConnection(false);
  document.title = document.body.dataset.offlineTitle;
  icon.href = document.body.dataset.offlineIcon;
}

const FOCUSABLE = "a, button, summary";

function replaceParts(parts, order) {
  const focused = document.activeElement.closest("main > section");
  const position = focused && [...focused.querySelectorAll(FOCUSABLE)].indexOf(document.activeElement);
  const open = [...main.querySelectorAll("details[open]")].map((fold) => fold.id);
  for (const [id, html] of Object.entries(parts)) {
    const part = document.getElementById(id) ?? main.appendChild(document.createElement("section"));
    const command = part.querySelector(".command");
    part.outerHTML = html;
    // The old button can show "Copied", or still wait for the clipboard.
    const newCommand = document.getElementById(id).querySelector(".command");
    if (command && command.firstChild.isEqualNode(newCommand?.firstChild)) newCommand.replaceWith(command);
  }
  if (order) main.replaceChildren(...order.map((id) => document.getElementById(id)));
  for (const id of open) document.getElementById(id)?.setAttribute("open", "");
  if (focused && document.activeElement === document.body) {
    document.getElementById(focused.id)?.querySelectorAll(FOCUSABLE)[position]?.focus({ preventScroll: true });
  }
}

function after(milliseconds, action) {
  clearTimeout(timer);
  timer = setTimeout(action, milliseconds);
}

function expectEvent() {
  after(SILENCE_MS, () => {
    showOutdated();
    connect();
  });
}

function update(message) {
  const event = JSON.parse(message.data);
  clockOffset = Date.parse(event.now) - Date.now();
  document.title = event.title;
  if (event.icon) icon.href = event.icon;
  replaceParts(event.parts, event.order);
  showAges();
  showConnection(true);
  if (!document.hidden) return expectEvent();
  events.close();
  after(HIDDEN_MS, connect);
}

function connect() {
  events?.close();
  events = new EventSource(`${location.origin}${location.pathname}?events`);
  events.onmessage = update;
  expectEvent();
}

// Without TLS, a page has no `navigator.clipboard`. If both ways fail, the command stays selected.
async function copy(button) {
  const command = button.previousElementSibling;
  getSelection().selectAllChildren(command);
  let isCopied = true;
  try {
    await navigator.clipboard.writeText(command.textContent);
  } catch {
    isCopied = document.execCommand("copy");
  }
  setText(button, isCopied ? "Copied" : "Press Ctrl+C");
  setTimeout(() => setText(button, "Copy"), 3000);
}

main.addEventListener("click", ({ target }) => target.matches(".command button") && copy(target));
document.addEventListener("visibilitychange", connect);
// A browser stops all scripts of an unused tab, but keeps its title.
document.addEventListener("freeze", showOutdated);
document.addEventListener("resume", connect);
setInterval(showAges, 1000);
showAges();
connect();
