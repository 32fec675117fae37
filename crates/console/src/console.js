// Keeps a page up to date, and adds keyboard shortcuts. All pages work without this file; a reload then shows what is new.

const page = document.body.dataset;
/** @type {(id: string) => HTMLElement | null} */
const byId = (id) => document.getElementById(id);
/** @type {(selector: string, within?: ParentNode) => HTMLElement[]} */
const all = (selector, within = document) => [...within.querySelectorAll(selector)];
/** @type {(selector: string, within?: ParentNode) => HTMLElement[]} */
const visible = (selector, within) => all(selector, within).filter((element) => element.checkVisibility());

// Clocks follow the time of the cluster, even if this machine's clock is wrong.
const clockOffset = page.now ? Number(page.now) - Date.now() : 0;
/** @type {(number: number) => string} */
const twoDigits = (number) => String(number).padStart(2, "0");

/** @type {(ms: number) => string} */
function formatDuration(ms) {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  const [count, unit, smaller] = seconds < 3600 ? [seconds, "min", "s"] : [Math.floor(seconds / 60), "h", "min"];
  return `${Math.floor(count / 60)} ${unit}${count % 60 ? ` ${count % 60} ${smaller}` : ""}`;
}

/** Advances the clocks, the bars of running steps, and the line that marks the present. */
function tick() {
  const now = Date.now() + clockOffset;
  for (const clock of all("[data-from]")) clock.textContent = formatDuration(now - clock.dataset.from);
  for (const clock of all("[data-until]")) clock.textContent = formatDuration(clock.dataset.until - now);
  for (const scale of all("[data-zero]")) {
    const percent = Math.min(100, Math.max(0, ((now - scale.dataset.zero) / scale.dataset.span) * 100));
    for (const bar of all("[data-grows]", scale)) {
      bar.setAttribute("width", `${Math.max(0.3, percent - parseFloat(bar.getAttribute("x")))}%`);
    }
    for (const line of all(".now", scale)) ["x1", "x2"].forEach((end) => line.setAttribute(end, `${percent}%`));
  }
}

/** Adapts new markup to this browser: local times, the visitor's name, and the mark on the opened step. */
function adapt() {
  for (const time of all("time:not([data-local])")) {
    const at = new Date(time.dateTime);
    const [month, day, hours, minutes, seconds] = [at.getMonth() + 1, at.getDate(), at.getHours(), at.getMinutes(), at.getSeconds()].map(twoDigits);
    time.textContent = "day" in time.dataset ? `${at.getFullYear()}-${month}-${day} ${hours}:${minutes}` : `${hours}:${minutes}:${seconds}`;
    time.dataset.local = "";
  }
  for (const field of all("input[name=operator]:not(:focus)")) field.value ||= sessionStorage.getItem("operator") ?? "";
  const line = byId(`s-${byId("step")?.dataset.step}`)?.firstElementChild;
  for (const other of all(".line[aria-current]")) if (other !== line) other.removeAttribute("aria-current");
  line?.setAttribute("aria-current", "true");
  tick();
}

/**
 * Labels the button of a form with the selected option.
 * @param {HTMLFormElement} form
 */
function labelButton(form) {
  const label = form.querySelector(".choice:has(:checked) b");
  if (label) form.querySelector("button").textContent = label.textContent;
}

/**
 * Replaces an element, and keeps what the visitor has done in it: input, notices, open sections, scrolling and the focus.
 * Forms and sections are matched by id, so input never moves to another question.
 * @param {Element} old
 * @param {string} markup
 * @returns {Element}
 */
function replace(old, markup) {
  const template = document.createElement("template");
  const isSvg = old instanceof SVGElement;
  template.innerHTML = isSvg ? `<svg>${markup}</svg>` : markup;
  const next = isSvg ? template.content.firstChild.firstChild : template.content.firstChild;
  const within = (selector) => [old, ...all(selector, old)].filter((element) => element.matches(selector));
  const scrolled = within(".scroll").map(({ id, scrollLeft, scrollTop }) => [id, scrollLeft, scrollTop]);
  const focused = old.contains(document.activeElement) && document.activeElement;
  old.replaceWith(next);

  for (const details of within("details[id][open]")) byId(details.id)?.setAttribute("open", "");
  for (const [id, left, top] of scrolled) byId(id)?.scrollTo(left, top);
  for (const form of within("form[id]")) {
    const nextForm = byId(form.id);
    if (!nextForm) continue;
    for (const field of all("input:not([type=hidden], [type=radio]), :checked[type=radio], select", form)) {
      const nextField = nextForm.elements.namedItem(field.name);
      if (nextField?.type === "radio") nextField.checked = nextField.value === field.value;
      else if (nextField) nextField.value = field.value;
    }
    const notice = form.querySelector("#notice");
    if (notice) nextForm.querySelector(".choices").after(notice);
    labelButton(nextForm);
  }
  if (focused) {
    const owner = focused.closest("[id]");
    const controls = (element) => (element ? [element, ...all("a, button, input, select, summary", element)] : []);
    const control = controls(byId(owner.id))[controls(owner).indexOf(focused)];
    control?.focus({ preventScroll: true });
    if (control?.type === "text" && focused.type === "text") control.setSelectionRange(focused.selectionStart, focused.selectionEnd);
  }
  return next;
}

/** Whether the visitor has opened a step. Otherwise the server selects the step to show. */
const isStepOpened = () => location.pathname.includes("/steps/");
let lastStepRequest = 0;

/** Shows the step in the address. */
async function loadStep() {
  const request = ++lastStepRequest;
  const response = await fetch(`${location.pathname}?alone=`, { cache: "no-store" }).catch(() => undefined);
  const markup = response?.ok && (await response.text());
  if (!markup || request !== lastStepRequest) return;
  replace(byId("step"), markup);
  adapt();
}

document.addEventListener("click", async (event) => {
  const link = event.target.closest("a[href*='/steps/']");
  if (!link || !byId("step") || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  history.pushState(null, "", link.getAttribute("href"));
  await loadStep();
  const { top } = byId("step").getBoundingClientRect();
  if (top < 0 || top > innerHeight - 100) byId("step").scrollIntoView();
});
addEventListener("popstate", () => isStepOpened() && loadStep());

/** @param {{title: string, put: [string, string][], first: [string, string][]}} patch */
function applyPatch({ title, put, first }) {
  document.title = (document.body.dataset.prefix ?? "") + title;
  const status = (element) => element.querySelector(".word")?.textContent;
  for (const [id, markup] of put) {
    const old = byId(id);
    // The forecast and an opened step belong to this visitor.
    if (!old || id === "forecast" || (id === "step" && isStepOpened())) continue;
    const next = replace(old, markup);
    if (old.tagName === "LI" && status(old) !== status(next)) next.classList.add("changed");
  }
  for (const [id, markup] of first) {
    const rows = [...document.createRange().createContextualFragment(markup).children];
    byId(id).prepend(...rows.map((row) => (byId(row.id) ? replace(byId(row.id), row.outerHTML) : row)));
  }
  // Every change of a step adds an event.
  if (isStepOpened() && [...put, ...first].some(([id]) => id.startsWith("events"))) loadStep();
  adapt();
}

/** Shows the forecast of a plan with the visitor's assumptions. */
async function loadForecast() {
  const query = byId("what-if") ? new URLSearchParams(new FormData(byId("what-if"))) : location.search.slice(1);
  const response = await fetch(`${location.pathname}/forecast?${query}`).catch(() => undefined);
  const markup = response?.ok && (await response.text());
  if (markup) replace(byId("forecast"), markup);
  else byId("forecast").hidden = !byId("forecast-title");
}

/** @type {EventSource} */
let updates;
function connect() {
  const address = new URL(page.live, location);
  address.searchParams.set("since", page.version);
  updates = new EventSource(address);
  updates.addEventListener("message", (event) => {
    page.version = event.lastEventId;
    applyPatch(JSON.parse(event.data));
  });
  updates.addEventListener("open", () => showConnection(true));
  // A busy console ends the stream on purpose, and the browser asks again after a pause.
  let isPolling = false;
  updates.addEventListener("poll", () => (isPolling = true));
  updates.addEventListener("error", () => {
    if (isPolling) return void (isPolling = false);
    showConnection(false);
    moveToPeer();
    if (updates.readyState === EventSource.CLOSED) setTimeout(reconnect, 1000);
  });
}

/** Browsers give up after an error status. A load balancer sends one while it switches, and the console after a login has ended. */
async function reconnect() {
  const response = await fetch(page.live, { method: "HEAD" }).catch(() => undefined);
  if (response?.status === 403) location.reload();
  else if (updates.readyState === EventSource.CLOSED) connect();
}

/** @param {boolean} isLive */
function showConnection(isLive) {
  byId("connection").textContent = isLive ? "live" : "offline";
  byId("connection").className = `state ${isLive ? "done" : "bad"}`;
  byId("offline").hidden = isLive;
}

/** Continues on the console of another coordinator, unless this one comes back first. */
async function moveToPeer() {
  const ping = (address) => fetch(`${address}/icon.svg`, { mode: "no-cors", cache: "no-store" }).then(() => address);
  const peers = page.peers.split(" ").filter((address) => address && new URL(address).origin !== location.origin);
  const peer = await Promise.any(peers.map(ping)).catch(() => undefined);
  if (peer && !byId("offline").hidden) location.replace(peer + location.pathname + location.search);
}

// Browsers open at most six connections to one server, so hidden pages disconnect. The overview stays connected, because its
// title shows outages and new questions.
document.addEventListener("visibilitychange", () => {
  if (!page.live || location.pathname === "/") return;
  updates.close();
  if (!document.hidden) connect();
});

document.addEventListener("change", ({ target }) => {
  if (target.name === "choice") labelButton(target.form);
  if (target.form?.id === "what-if") loadForecast();
});
document.addEventListener("submit", ({ target }) => {
  if (target.matches(".check")) target.querySelector("span").textContent = "Checking…";
  if (target.elements.operator) sessionStorage.setItem("operator", target.elements.operator.value);
});
addEventListener("pageshow", () => all(".check span").forEach((status) => (status.textContent = "")));

/**
 * Moves the focus to the next or the previous of some elements.
 * @param {string} selector
 * @param {1 | -1} direction
 */
function moveFocus(selector, direction) {
  const found = visible(selector);
  const at = found.indexOf(document.activeElement);
  const next = at < 0 && direction < 0 ? found.length - 1 : at + direction;
  found[Math.min(Math.max(next, 0), found.length - 1)]?.focus();
}

function focusNextQuestion() {
  const questions = all(".question");
  const question = questions[(questions.indexOf(document.activeElement.closest(".question")) + 1) % questions.length];
  if (question?.tagName === "DETAILS") question.open = true;
  question?.querySelector("input[type=radio], .links a")?.focus();
}

/** @param {number} index */
function selectAnswer(index) {
  const question = document.activeElement.closest(".question") ?? document.querySelector(".question");
  const option = question && visible("input[type=radio]", question)[index];
  option?.focus();
  option?.click();
}

/** @param {string} id */
function jumpTo(id) {
  byId(id)?.scrollIntoView();
  byId(id)?.querySelector("a, input, [tabindex]")?.focus({ preventScroll: true });
}

// Shortcuts navigate and select, but never submit.
const rows = "a.line, td .run-link, .hits a";
/** @type {Record<string, () => void>} */
const shortcuts = {
  "/": () => byId("search").select(),
  "!": focusNextQuestion,
  j: () => moveFocus(rows, 1),
  k: () => moveFocus(rows, -1),
  c: () => moveFocus(".line.path", 1),
  g: () => jumpTo("graph"),
  t: () => jumpTo("timeline"),
  e: () => jumpTo("events"),
  "?": () => byId("keys").showModal(),
  Escape: () => (document.activeElement === document.body ? location.pathname !== "/" && history.back() : document.activeElement.blur()),
};
for (let key = 1; key <= 9; key++) shortcuts[key] = () => selectAnswer(key - 1);
document.addEventListener("keydown", (event) => {
  const isTyping = event.target.matches("input[type=text], input[type=search], select") && event.key !== "Escape";
  const shortcut = shortcuts[event.key];
  if (!shortcut || isTyping || event.ctrlKey || event.metaKey || event.altKey || byId("keys").open) return;
  event.preventDefault();
  shortcut();
});

/** Scrolls a large graph to the step that needs an answer, or else to one that is running. */
function revealCurrentStep() {
  const graph = byId("graph-scroll");
  const step = graph?.querySelector(".node.ask") ?? graph?.querySelector(".node.work");
  if (!step) return;
  const [view, box] = [graph.getBoundingClientRect(), step.getBoundingClientRect()];
  if (box.right > view.right) graph.scrollLeft += box.left - view.left - (view.width - box.width) / 2;
  if (box.bottom > view.bottom) graph.scrollTop += box.top - view.top - (view.height - box.height) / 2;
}

const zone = new Intl.DateTimeFormat([], { timeZoneName: "short" }).formatToParts().find((part) => part.type === "timeZoneName");
byId("zone").textContent = `Local time (${zone.value})`;
// After a refused form, a reload must not submit it again.
if (byId("notice")) history.replaceState(null, "", location.href);
// Some browsers do not open the section that a link points into.
const linked = byId(location.hash.slice(1))?.closest("details");
if (linked) {
  linked.open = true;
  linked.scrollIntoView();
}
if (byId("forecast") && !byId("forecast-title")) loadForecast();
if (page.live) connect();
revealCurrentStep();
adapt();
setInterval(tick, 1000);
