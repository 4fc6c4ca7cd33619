// Shows what to do when a group lacks its majority or its admins: start the missing devices, or else recover the group.

import { copier, h, setChildren } from './dom.js'
import { t } from './lang.js'
import { who, whoAll } from './text.js'

/** @typedef {{ start: string[], command: string, needs_key?: boolean, run_on?: string }} Rescue the field "rescue" of GET /groups */

/**
 * makeRescue creates the part of a group's section that has these steps.
 * @returns {{ element: HTMLElement, update: (rescue?: Rescue) => void }}
 */
export function makeRescue() {
  const element = h('div', { class: 'card', hidden: true })
  let shown = ''
  return {
    element,
    update(rescue) {
      element.hidden = !rescue
      const now = JSON.stringify([rescue, rescue?.start.map(who)])
      if (rescue && now !== shown) setChildren(element, ...describeSteps(rescue, !!element.querySelector('details[open]')))
      shown = now
    },
  }
}

/**
 * describeSteps folds the command, because a device that is off is normal.
 * @param {Rescue} rescue
 * @param {boolean} open true if the user has unfolded the earlier steps
 * @returns {HTMLElement[]}
 */
function describeSteps({ start, command, needs_key, run_on }, open) {
  const how = [run_on ? t.recoverOn(who(run_on)) : t.recoverHere, needs_key && t.recoverKeyFile]
  return [
    h('p', {}, t.startMembers(whoAll(start))),
    h('details', { open }, h('summary', {}, t.ifLostForGood(start.length)),
      h('p', { class: 'warn' }, run_on ? t.recoverMakesAdmin : t.recoverRisks),
      h('p', {}, how.filter(Boolean).join(' ')),
      h('p', { class: 'mono token' }, command),
      h('p', {}, copier(command, t.recoverCopied))),
  ]
}
