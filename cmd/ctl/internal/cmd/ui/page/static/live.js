// @ts-check
/// <reference lib="dom" />
/// <reference lib="dom.iterable" />

// Keeps the view up to date: waits until ctl has seen a change, fetches the same address again, and changes only what differs, so that
// the focus, a selection and what was typed stay.

/** The least time between two refreshes, in milliseconds. */
const pause = 500;

/**
 * Makes a node equal to another. Children with an ID are matched by that, the others by their position.
 * @param {Node} shown
 * @param {Node} wanted
 * @returns {void}
 */
function update(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of new Set([...shown.getAttributeNames(), ...wanted.getAttributeNames()])) {
    const value = wanted.getAttribute(name);
    if (name === "open" || value === shown.getAttribute(name)) continue; // the user opens details
    if (value === null) shown.removeAttribute(name);
    else shown.setAttribute(name, value);
  }
  if (shown.role === "log") {
    const held = isBeingRead(shown);
    shown.classList.toggle("held", held);
    if (held) return;
  }
  let next = shown.firstChild;
  for (const child of [...wanted.childNodes]) {
    const match = find(next, child);
    if (!match) {
      shown.insertBefore(child, next);
      continue;
    }
    removeBetween(next, match);
    update(match, child);
    next = match.nextSibling;
  }
  removeBetween(next, null);
}

/**
 * Reports whether the user has scrolled back in a log, or has selected a part of it. Its oldest lines would otherwise vanish meanwhile.
 * @param {Element} log
 * @returns {boolean}
 */
function isBeingRead(log) {
  const selection = getSelection();
  const hasSelection = Boolean(selection && !selection.isCollapsed && selection.containsNode(log, true));
  return hasSelection || log.scrollTop < -1; // the direction is reversed, so 0 is the end
}

/**
 * Returns the node, from one on, that is to become the wanted one.
 * @param {ChildNode | null} from
 * @param {ChildNode} wanted
 * @returns {ChildNode | null}
 */
function find(from, wanted) {
  /** @type {(node: Node) => string} */
  const id = (node) => (node instanceof Element && node.getAttribute("id")) || "";
  for (let node = from; node; node = id(wanted) ? node.nextSibling : null) {
    if (node.nodeName === wanted.nodeName && id(node) === id(wanted)) return node;
  }
  return null;
}

/**
 * Removes a node and those after it, up to but without another.
 * @param {ChildNode | null} from
 * @param {ChildNode | null} end
 * @returns {void}
 */
function removeBetween(from, end) {
  while (from && from !== end) {
    const next = from.nextSibling;
    from.remove();
    from = next;
  }
}

/**
 * Waits for a change, and shows it. Returns why it cannot, or "".
 * @param {HTMLElement} main
 * @returns {Promise<string>}
 */
async function refresh(main) {
  try {
    await fetch(`changed?after=${main.dataset.count}`);
    const response = await fetch(location.href);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const wanted = page.getElementById("main");
    if (!wanted) return "ctl ui was started again, and has a new address";
    if (response.status >= 500) return page.getElementById("error")?.textContent ?? "";
    update(main, wanted);

    // After an error, the frame lacks the name of the view and of the cluster.
    document.title = page.title;
    const header = document.querySelector("header");
    const wantedHeader = page.querySelector("header");
    if (header && wantedHeader) update(header, wantedHeader);
    return "";
  } catch {
    return "ctl ui has ended";
  }
}

const main = document.getElementById("main");
const lost = document.getElementById("lost");
while (main?.dataset.count && lost) {
  await new Promise((resume) => setTimeout(resume, Number(main.dataset.pause ?? 0)));
  const problem = await refresh(main);
  const text = `Not live, this is from ${main.dataset.at}: ${problem}`;
  if (lost.textContent !== text) lost.textContent = text; // a screen reader would read it again
  lost.hidden = !problem;
  main.classList.toggle("old", Boolean(problem));
  await new Promise((resume) => setTimeout(resume, pause));
  await new Promise(requestAnimationFrame); // waits while the tab is hidden
}
