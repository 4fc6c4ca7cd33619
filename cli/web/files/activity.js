// The saved list of what was sent, received, uploaded and synced, by day.

import { makeRow, rowKey } from './activity-row.js'
import { all, post, remove } from './api.js'
import { $, act, alarm, ask, h, keyed, setText, soon, tell } from './dom.js'
import { moveMessagesToList } from './inbox.js'
import { locale, t } from './lang.js'
import * as library from './library.js'
import { isRunning, setSaved, setSavedList, subjectOf } from './now.js'
import { isShown } from './places.js'
import { rememberAlias, visible } from './text.js'

/** @import { Row } from './activity-row.js' */

const step = 20
const recentMax = 2 // more would push the devices off a narrow screen
let shownMax = step
/** @type {Row[]} */
let rows = [] // newest first; one more than is shown, if there are more
let requests = 0
/** @type {number | undefined} Later transfers have just ended, so they stay at the top of a narrow page. */
let recentAfter

/** @type {(row: Row) => boolean} */
const isOwnTransfer = row => ['send', 'receive', 'download'].includes(row.action)

/** @type {(row: Row) => string} */
const subjectOfRow = row => subjectOf({ offer: row.offer, name: row.action === 'download' ? row.items?.[0].name : undefined })

/** @type {(row: Row) => boolean} A complete download of the same name is an earlier transfer. */
const isStillRunning = row => isRunning(subjectOfRow(row)) && (!!row.offer || row.outcome !== 'done')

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
  setInterval(draw, 60000) // today becomes yesterday
  $('activity-more').addEventListener('click', act(async () => {
    const first = $('activity').querySelectorAll('.title').length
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
  const loaded = await all('activity', { limit: shownMax + 1 })
  if (mine !== requests) return
  rows = loaded
  recentAfter ??= findNewestTime()
  const subjects = new Map()
  for (const row of rows) {
    if (row.peer && row.alias) rememberAlias(row.peer, visible(row.alias))
    subjects.set(subjectOfRow(row), subjects.get(subjectOfRow(row)) || ['done', 'partial'].includes(row.outcome))
  }
  setSaved(subjects)
  draw()
  moveMessagesToList()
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
const drawRows = (list, some) => keyed(list, some, rowKey, row => makeRow(row, () => removeRows([row])))

/**
 * reload loads the list after a moment, if it is visible.
 * @type {() => void}
 */
const reload = soon(() => {
  if (isShown('send')) load().catch(error => { if ($('line').classList.contains('on')) alarm(error) }) // a stopped peer has its own notice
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
  const recent = ended.filter(row => isOwnTransfer(row) && Date.parse(row.time) > recentAfter).slice(0, recentMax)
  drawRows($('just-ended'), recent)
  for (const row of ended.filter(row => !recent.includes(row))) {
    const day = new Date(row.time).toDateString()
    days.set(day, [...days.get(day) ?? [], row])
  }
  keyed($('activity-days'), [...days], ([day]) => day, makeDay)
  $('activity').hidden = !rows.length && $('activity-off').hidden
  $('activity-clear').hidden = !rows.length
  $('activity-more').hidden = rows.length <= shownMax
}

/** @returns {{element: HTMLElement, update: (day: [string, Row[]]) => void}} */
function makeDay() {
  const heading = h('h2', { class: 'day' })
  const list = h('ul', { class: 'list' })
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
