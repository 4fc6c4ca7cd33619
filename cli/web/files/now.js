// Gives each transfer one row in the list of the first page. While a transfer runs, transfers.js or offers.js draws it.
// When it has ended, the row that the peer has saved takes its place, and activity.js draws that. Both have the same subject.

/** @type {(transfer: {offer?: string, batch?: {id: string}, row?: string}) => string} row is the ID of a download's saved row. */
export function subjectOf({ offer, batch, row = '' }) {
  if (batch) return 'batch ' + batch.id
  return offer ? 'offer ' + offer : 'row ' + row
}

/** @type {Map<string, number>} the subjects of the saved rows, and how many of their transfers are complete */
let saved = new Map()
/** @type {{open: Set<string>, recent: Set<string>, redraw: () => void}[]} */
const lists = []
let past = { redraw() {}, makeRoom() {} }

/** @param {typeof past} list the functions of the list of saved rows */
export function setSavedList(list) { past = list }

/** @type {() => void} */
export const redrawSaved = () => past.redraw()

/** @param {typeof saved} subjects */
export function setSaved(subjects) {
  saved = subjects
  for (const list of lists) list.redraw()
}

/** @type {(subject: string) => number} */
export const countSaved = subject => saved.get(subject) ?? 0

/** @type {(subject: string, complete: number) => boolean} isSaved reports whether a subject has a row with so many complete transfers. */
export const isSaved = (subject, complete) => saved.has(subject) && countSaved(subject) >= complete

/** @type {(subject: string) => boolean} */
export const isRunning = subject => lists.some(list => list.open.has(subject))

/**
 * runningList returns the functions that select and remove the rows of one kind of transfer. A transfer that ends
 * while the page is open stays until its saved row is loaded. If the peer saves no rows, it stays until it is removed.
 * @param {(item: any) => {subject: string, isOpen: boolean, complete: number}} describe
 * @param {() => void} redraw
 * @returns {{select: (items: any[]) => any[], remove: (id: string) => void}}
 */
export function runningList(describe, redraw) {
  const list = { open: new Set(), recent: new Set(), redraw }
  let known // IDs of the previous call; the first call has the transfers from before this page was opened
  lists.push(list)
  return {
    select(items) {
      const openBefore = [...list.open].join()
      list.open.clear()
      for (const item of items) {
        const { subject, isOpen, complete } = describe(item)
        if (isOpen || known && !known.has(item.id)) list.recent.add(item.id)
        if (isOpen) list.open.add(subject)
        else if (isSaved(subject, complete)) list.recent.delete(item.id)
      }
      known = new Set(items.map(item => item.id))
      if ([...list.open].join() !== openBefore) past.redraw()
      return items.filter(item => list.recent.has(item.id))
    },
    remove(id) {
      list.recent.delete(id)
      redraw()
    },
  }
}

/** makeRoom moves the ended transfers down, and scrolls to the top, where a new one is about to appear. */
export function makeRoom() {
  for (const list of lists) {
    list.recent.clear()
    list.redraw()
  }
  past.makeRoom()
  scrollTo(0, 0)
}
