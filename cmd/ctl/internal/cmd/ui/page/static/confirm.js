// @ts-check
/// <reference lib="dom" />

// Helps with the confirmation of an action. The server does each action once, also without this script.

const form = document.getElementById("confirm");

// The attribute autofocus would scroll the warnings off the screen. On a slow connection, the user may have chosen a field already.
if (document.activeElement === document.body) document.getElementById("reason")?.focus({ preventScroll: true });

form?.addEventListener("submit", () => form.querySelector("button")?.setAttribute("disabled", ""));

// A browser may keep the page for its Back button, but only the server knows what became of the action.
addEventListener("pageshow", (event) => {
  if (event.persisted) location.replace(location.href);
});
