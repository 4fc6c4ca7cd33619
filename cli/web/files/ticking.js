// Keeps texts such as "13 s ago" true. A row that has read the clock while it was drawn is drawn again each second.

/** @type {Map<HTMLElement, () => void>} */
const ticking = new Map()
let hasReadClock = false

/** @returns {number} the time in milliseconds, for a text that depends on it */
export function readClock() {
  hasReadClock = true
  return Date.now()
}

/** @type {(element: HTMLElement, draw: () => void) => void} drawInTime calls draw now, and again as the time passes. */
export function drawInTime(element, draw) {
  const outerHasRead = hasReadClock // a row may contain a list of rows
  hasReadClock = false
  draw()
  if (hasReadClock) ticking.set(element, draw)
  else ticking.delete(element)
  hasReadClock = outerHasRead
}

setInterval(() => {
  for (const [element, draw] of ticking) {
    if (!element.isConnected) ticking.delete(element)
    else if (!document.hidden && element.offsetParent) drawInTime(element, draw)
  }
}, 1000)
