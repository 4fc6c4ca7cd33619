// Restores sealed files with their recovery phrase, for example on a new computer. The phrase is sent once, and is not kept.

import { post } from './api.js'
import { $, act, button, h, openDialog, show } from './dom.js'
import { makeGaps } from './gaps.js'
import { here, lastName, revealer } from './here.js'
import { t } from './lang.js'
import { among, size, visible } from './text.js'
import { said } from './words.js'

/** @typedef {{ event: string, name: string, path: string, size: number, done?: number, total?: number, problem_count?: number, gaps?: object, error?: object }} Line */

/** @typedef {{ dir: string, group?: string, pin?: string, at?: string }} Selection where to save, and which version of which pin; default: the newest of all */

/**
 * askToRestore shows the form. Closing the dialog stops the restore.
 * @param {Selection} selection
 * @returns {Promise<void>}
 */
export async function askToRestore(selection = { dir: here.folder }) {
  if (!here.folder) throw new Error(t.noFolderToSave)
  const stop = new AbortController()
  const text = h('textarea', { name: 'words', rows: 3, required: true, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' })
  const file = h('input', { type: 'file', accept: '.txt,text/plain', onchange: act(async () => { text.value = await file.files[0]?.text() ?? '' }) })
  const bar = h('progress', { max: 1, hidden: true, 'aria-label': t.restoreWithPhrase })
  const form = h('form', { onsubmit: act(async () => {
    bar.hidden = false
    bar.removeAttribute('value')
    const outcomes = await restore({ text: text.value, ...selection }, bar, stop.signal).finally(() => { bar.hidden = true })
    show(t.restoreWithPhrase, h('ul', { class: 'inner' }, outcomes.map(makeOutcome)))
  }) }, h('p', {}, t.restoreWithPhraseMeans(among(selection.dir))), h('label', {}, t.yourRecoveryFile, file), h('label', {}, t.orWordsAndLink, text), bar,
  h('p', { class: 'row end' }, h('button', { class: 'main' }, t.restoreVersion), button(t.cancel, '', () => $('dialog').close())))
  openDialog(t.restoreWithPhrase, form).then(() => {
    stop.abort()
    text.value = ''
  })
}

/**
 * restore returns a line for each file or folder that was saved, and for each failure.
 * @param {Selection & { text: string }} request
 * @param {HTMLProgressElement} bar
 * @param {AbortSignal} signal
 * @returns {Promise<Line[]>}
 */
async function restore(request, bar, signal) {
  const outcomes = []
  const { failed = [] } = await post('recovery-phrase/restore', request, line => {
    if (line.event === 'progress' && line.total) bar.value = (line.done ?? 0) / line.total
    if (line.event === 'done') outcomes.push(line)
  }, signal)
  return [...failed, ...outcomes]
}

/** @type {(line: Line) => HTMLElement} */
function makeOutcome(line) {
  const name = visible(line.name || (line.path ? lastName(line.path) : ''))
  const problem = line.error ? said(line.error) : line.problem_count ? t.missing(line.problem_count) : ''
  return h('li', { class: 'item' },
    h('div', { class: 'text' }, h('p', {}, h('bdi', {}, name)),
      line.path && h('p', { class: 'meta' }, size(line.size) + ' · ' + t.savedAs(among(line.path))),
      problem && h('p', { class: 'bad' }, problem), makeGaps(line.gaps)),
    line.path && revealer(() => line.path, name))
}
