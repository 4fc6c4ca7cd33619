// Pauses and resumes a synced folder.

import { post } from './api.js'
import { ask, button, h, setText } from './dom.js'
import { t } from './lang.js'

/**
 * makePause returns one button for both, so that it keeps the focus.
 * @type {(path: string, name: string) => import('./syncparts.js').Part}
 */
export function makePause(path, name) {
  let paused = false
  const element = button('', '', () => paused ? post('sync', { dir: path, resume: true }) : askForPause(path, name))
  return {
    element,
    update(dir) {
      paused = !!dir.paused
      setText(element, paused ? t.resume : t.pause + '…')
      element.setAttribute('aria-label', t.onThing(element.textContent, name))
      element.className = paused ? 'main' : ''
      return paused || dir.problem_key !== 'sync.removed'
    },
  }
}

/** @type {(path: string, name: string) => Promise<boolean>} */
function askForPause(path, name) {
  const lengths = h('fieldset', {}, h('legend', {}, t.pauseMeans), [[3600, t.oneHour], [86400, t.oneDay], [0, t.untilResumed]].map(([value, text], i) =>
    h('label', { class: 'check' }, h('input', { type: 'radio', name: 'seconds', value, checked: i === 0 }), text)))
  return ask(t.pauseAsk(name), lengths, t.pause, () => post('sync', { dir: path, pause: true, pause_s: Number(lengths.querySelector(':checked').value) }))
}
