// The saved list of what was sent and received, by day. Shares, synced and followed folders report on their own cards.

import { makeRow } from './activity-row.js'
import * as uploads from './activity-uploads.js'
import { all, post, remove } from './api.js'
import { mergeRows } from './batches.js'
import { $, act, alarm, ask, h, keyed, setText, soon, tell } from './dom.js'
import { moveMessagesToList } from './inbox.js'
import { locale, t } from './lang.js'
import * as library from './library.js'
import { isRunning, setSaved, setSavedList, subjectOf } from './now.js'
import { isShown } from './places.js'
import { rememberAliases } from './text.js'

/** @import { Row } from './activity-files.js' */

const step = 20
const recentMax = 2 // more would push the devices off a narrow screen
const wide = matchMedia('(min-width: 72rem)') // the list then has its own column
let shownMax = step
/** @type {Row[]} */
let rows = [] // newest first; more than are shown, if there are more
let canClear = false // also the uploads of shares
let requests = 0
/** @type {number | undefined} Later transfers have just ended, so they stay at the top of a narrow page. */
let recentAfter

/** @type {(row: Row) => boolean} */
const isOwnTransfer = row => ['send', 'receive', 'download'].includes(row.action)

/** @type {(row: Row) => boolean} An upload without a path belongs to an offer, so it has no card. */
const isListed = row => isOwnTransfer(row) || row.action === 'upload' && !row.items[0].path

/** @type {(row: Row) => string} */
const subjectOfRow = row => subjectOf({ offer: row.offer, batch: row.batch, row: row.id })

/** @type {(row: Row) => boolean} A complete download of the same file is an earlier transfer. */
const isStillRunning = row => isRunning(subjectOfRow(row)) && (!!row.offer || !!row.batch || row.outcome !== 'done')

/** @type {(row: Row) => number} */
const countComplete = row => row.batch ? row.tally.files : Number(['done', 'partial'].includes(row.outcome))

/**
 * forgetCopies removes the paths of the temporary copies that the peer has sent. A later file of the same name gets the same path.
 * @type {(row: Row) => Row}
 */
function forgetCopies(row) {
  const isCopy = item => row.action === 'send' && /[/\\]\.p2pshare-sent[/\\]/.test(item.path ?? '')
  return { ...row, items: row.items?.map(item => isCopy(item) ? { name: item.name, kind: item.kind } : item) }
}

/** @type {() => number} */
const findNewestTime = () => Date.parse(rows.find(isOwnTransfer)?.time ?? rows.at(-1)?.time) || 0

/** @returns {void} */
export function start() {
  library.follow('send', draw)
  setSavedList({
    redraw: draw,
    makeRoom() {
      if (recentAfter !== undefined) recentAfter = findNewestTime()
      draw()
    },
  })
  wide.addEventListener('change', draw)
  addEventListener('focus', reload) // the user may have moved a file in another window
  setInterval(draw, 60000) // today becomes yesterday
  $('activity-more').addEventListener('click', act(async () => {
    const first = $('activity').querySelectorAll('h3').length
    shownMax += 5 * step
    await load()
    $('activity').querySelectorAll('h3')[first]?.focus()
  }))
  $('activity-clear').addEventListener('click', act(async () => {
    if (!await ask(t.clearActivityAsk, t.clearActivityMeans, t.clearActivityYes, () => remove('activity'))) return
    await load()
    $('send-h').focus()
    tell(t.activityCleared)
  }))
}

/** @returns {Promise<void>} */
export async function load() {
  const mine = ++requests
  const loaded = await loadEnough()
  if (mine !== requests) return
  rows = loaded.filter(isListed).map(forgetCopies)
  canClear = loaded.some(row => row.action !== 'sync')
  rememberAliases(loaded)
  recentAfter ??= findNewestTime()
  const subjects = new Map()
  for (const row of rows) {
    subjects.set(subjectOfRow(row), (subjects.get(subjectOfRow(row)) ?? 0) + countComplete(row))
  }
  setSaved(subjects)
  draw()
  moveMessagesToList()
}

/** @type {() => Promise<Row[]>} loadEnough goes back until it has more rows for this list than are shown, or all. */
async function loadEnough() {
  for (let limit = 2 * shownMax; ; limit *= 8) {
    const records = await all('activity', { limit })
    const loaded = mergeRows(records)
    const listed = loaded.filter(isListed)
    const mayLackRecords = listed.slice(0, shownMax).some(row => row.batch && row.items.length < row.count)
    if (records.length < limit || (listed.length > shownMax && !mayLackRecords)) return loaded
  }
}

/**
 * removeRows deletes saved rows, and never a file.
 * @param {Row[]} unwanted
 * @returns {Promise<void>}
 */
async function removeRows(unwanted) {
  for (const { id } of unwanted) await post('activity/remove', { id })
  await load()
}

/** @type {(subject: string) => Promise<void>} */
export const removeFailure = subject => removeRows(rows.filter(row => subjectOfRow(row) === subject && row.outcome === 'failed'))

/** @type {(list: HTMLElement, some: Row[]) => void} */
const drawRows = (list, some) => keyed(list, some, row => row.id, row => makeRow(row, () => removeRows([row])))

/**
 * reload loads the rows after a moment, if a view shows them.
 * @type {() => void}
 */
const reload = soon(() => {
  const loading = isShown('send') ? load() : isShown('shares') ? uploads.load() : undefined
  loading?.catch(error => { if ($('line').classList.contains('on')) alarm(error) }) // a stopped peer has its own notice
}, 200)

/**
 * @param {{off?: boolean}} now the event "activity"
 * @returns {void}
 */
export function update(now) {
  $('activity-off').hidden = !now.off
  reload()
}

/** @returns {void} */
export function draw() {
  /** @type {Map<string, Row[]>} */
  const days = new Map()
  const ended = rows.slice(0, shownMax).filter(row => !isStillRunning(row))
  const recent = ended.filter(row => isOwnTransfer(row) && Date.parse(row.time) > recentAfter).slice(0, wide.matches ? 0 : recentMax)
  drawRows($('just-ended'), recent)
  for (const row of ended.filter(row => !recent.includes(row))) {
    const day = new Date(row.time).toDateString()
    days.set(day, [...days.get(day) ?? [], row])
  }
  keyed($('activity-days'), [...days], ([day]) => day, makeDay)
  $('activity').hidden = !canClear && Boolean($('activity-off').hidden)
  $('activity-clear').hidden = !canClear
  $('activity-more').hidden = rows.length <= shownMax
}

/** @returns {{element: HTMLElement, update: (day: [string, Row[]]) => void}} */
function makeDay() {
  const heading = h('h2', { class: 'day' })
  const list = h('ul', { class: 'list ended' })
  return {
    element: h('div', {}, heading, list),
    update([, ofDay]) {
      setText(heading, nameDay(new Date(ofDay[0].time)))
      list.setAttribute('aria-label', t.onThing(t.activity, heading.textContent))
      heading.classList.toggle('today', heading.textContent === t.today)
      drawRows(list, ofDay)
    },
  }
}

/**
 * @param {Date} day
 * @returns {string}
 */
function nameDay(day) {
  const now = new Date()
  const year = day.getFullYear() === now.getFullYear() ? undefined : 'numeric'
  if (day.toDateString() === now.toDateString()) return t.today
  now.setDate(now.getDate() - 1)
  return day.toDateString() === now.toDateString() ? t.yesterday : day.toLocaleDateString(locale, { weekday: 'long', day: 'numeric', month: 'long', year })
}
