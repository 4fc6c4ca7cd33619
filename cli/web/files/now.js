// Decides which transfers stand at the top of the first page: those that run, and those that have
// ended since the user last began or accepted one. activity.js lists the others.

const fresh = new Set() // keys of transfers that ran or appeared while this page was open
const running = new Set()
const lists = []

// topList returns a function that selects the transfers of one kind for the top. redraw is called
// when ended transfers have to leave it.
export function topList(key, runs, redraw) {
  let known // keys of the previous call; the first call has the transfers from before this page was opened
  lists.push(redraw)
  return items => {
    for (const item of items) {
      if (runs(item)) running.add(key(item))
      else running.delete(key(item))
      if (runs(item) || known && !known.has(key(item))) fresh.add(key(item))
    }
    known = new Set(items.map(key))
    return items.filter(item => fresh.has(key(item)))
  }
}

// makeRoom removes the ended transfers, and scrolls to the top, where a new one is about to appear.
export function makeRoom() {
  for (const key of fresh) if (!running.has(key)) fresh.delete(key)
  for (const redraw of lists) redraw()
  scrollTo(0, 0)
}
