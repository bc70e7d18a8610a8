/** Shows whether a toggle button is on. Screen readers are notified only of a change. */
export function setPressed(button: HTMLElement, pressed: boolean): void {
  if (button.getAttribute("aria-pressed") === String(pressed)) return;
  button.setAttribute("aria-pressed", String(pressed));
  button.classList.toggle("strong", pressed);
}
