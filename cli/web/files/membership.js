// Ends a membership in a group: this computer leaves, or an admin removes a member.

import { all, post } from './api.js'
import { $, ask, button, h, openDialog, setText, show, tell } from './dom.js'
import { fill, messages, t } from './lang.js'
import { size, visible, who } from './text.js'

/** @typedef {{ unsafe?: string, last_copies?: number, counted: boolean, leaves_no_admin?: boolean, ends_group?: boolean }} Plan the effects of a change */

/** @typedef {{ copies_here?: number, copies_here_bytes?: number }} Leftovers the copies that stay on this disk after leaving */

/** @typedef {{ contents: number, short: number }} Draining the copies that are not moved yet; no member can take the short ones */

/** @typedef {{ id: string, group: string }} Group requests send its ID, because a former group may have the same name */

/**
 * askToLeave asks, moves this computer's copies to the other members, and leaves. If it does not leave, it stores copies as before.
 * @param {Group} g
 * @param {string} self the ID of this computer
 * @returns {Promise<void>}
 */
export async function askToLeave(g, self) {
  const title = t.leaveAsk(visible(g.group))
  const plan = await post('groups/plan', { group: g.id, op: 'leave' })
  if (plan.leaves_no_admin) return show(title, h('p', {}, t.onlyAdminStays))

  const force = !!plan.unsafe && (!plan.last_copies || !!plan.ends_group) // moving the last copies may remove the risk
  const effects = plan.ends_group ? [t.leaveEnds] : [t.leaveMeans, t.afterLeaving]
  const means = h('div', {}, ...effects.map(text => h('p', {}, text)), force && describeRisks(plan, t.lastCopiesHere))
  const answer = force ? askAboutRisk(title, means, t.leaveAnyway) : ask(title, means, t.leave)
  if (!await answer) return

  const hadStopped = await hasStoppedStoring(g.id, self)
  let left
  try {
    left = await (plan.ends_group ? post('groups/leave', { group: g.id, force }) : leaveOrAskAgain(g, force))
  } finally {
    $('dialog').close()
    if (!left && !hadStopped) await storeAgain(g.id)
  }
  if (!left) return

  tell(t.leftGroup(visible(g.group), left.copies_here ?? 0, size(left.copies_here_bytes ?? 0)))
}

/**
 * leaveOrAskAgain offers to leave in spite of a refusal. It returns nothing if the user stays.
 * @param {Group} g
 * @param {boolean} force
 * @returns {Promise<Leftovers | undefined>}
 */
async function leaveOrAskAgain(g, force) {
  try {
    return await drainAndLeave(g, force)
  } catch (error) {
    const canForce = error.reason === 'refused' && !error.kind && !force
    if (!canForce) throw error

    const plan = await post('groups/plan', { group: g.id, op: 'leave' })
    const risks = describeRisks({ ...plan, unsafe: error.message }, t.lastCopiesHere)
    const insists = await askAboutRisk(t.notLeft(visible(g.group)), risks, t.leaveAnyway, undefined, t.stayInGroup)
    if (insists) return drainAndLeave(g, true)
  }
}

/**
 * drainAndLeave shows the progress in the dialog. Closing the dialog stops it with an AbortError.
 * @param {Group} g
 * @param {boolean} force
 * @returns {Promise<Leftovers>}
 */
async function drainAndLeave(g, force) {
  const stop = new AbortController()
  const state = h('p', { role: 'status' }, t.checkingCopies)
  const stay = button(t.stayInGroup, '', () => $('dialog').close())
  openDialog(t.leavingGroup(visible(g.group)), state, h('p', { class: 'quiet' }, t.leavingNeeds), h('p', { class: 'end' }, stay))
    .then(() => stop.abort())

  try {
    return await post('groups/leave', { group: g.id, force, drain: true }, line => {
      if (line.event === 'draining') setText(state, describeDraining(line))
    }, stop.signal)
  } catch (error) {
    if (error.reason !== 'no_space') throw error
    // Copies for which no member has room stay behind. This request refuses to take away a last copy.
    return post('groups/leave', { group: g.id }, undefined, stop.signal)
  }
}

/** @type {(now: Draining) => string} */
const describeDraining = ({ contents, short }) => contents > short ? t.copiesToMove(contents - short) : t.checkingCopies

/**
 * askToRemove asks with the risks of the removal, if it has any, and then removes a member.
 * @param {Group} g
 * @param {string} peer
 * @returns {Promise<void>}
 */
export async function askToRemove(g, peer) {
  const name = who(peer)
  const plan = await post('groups/plan', { group: g.id, op: 'remove', peer })
  const force = !!plan.unsafe

  const title = t.removeMemberAsk(name, visible(g.group))
  const means = h('div', {}, h('p', {}, t.removeMemberMeans), force && describeRisks(plan, t.lastCopiesThere))
  const remove = () => post('groups/remove', { group: g.id, peer, force })
  const answer = force ? askAboutRisk(title, means, t.removeAnyway, remove) : ask(title, means, t.remove, remove)
  if (await answer) tell(t.memberRemoved(name))
}

/** @type {typeof ask} askAboutRisk is like ask, but does not highlight the risky answer. */
function askAboutRisk(...question) {
  const answer = ask(...question)
  $('dialog').querySelector('.main').className = ''
  return answer
}

/**
 * describeRisks returns all that force accepts. The API gives only its first reason, which may not be the loss of files.
 * @param {Plan} plan
 * @param {(count: number) => string} describeLastCopies
 * @returns {HTMLElement}
 */
function describeRisks({ unsafe, last_copies, counted }, describeLastCopies) {
  return h('div', {},
    !!last_copies && h('p', { class: 'bad' }, describeLastCopies(last_copies)),
    !counted && h('p', { class: 'bad' }, t.copiesUnchecked),
    h('p', { class: 'warn' }, fill(messages['other.detail'], { sentence: t.groupAtRisk, detail: unsafe })))
}

/**
 * hasStoppedStoring reports whether this computer takes no copies, for example because its page was closed while it was leaving.
 * @param {string} group
 * @param {string} self the ID of this computer
 * @returns {Promise<boolean>}
 */
export async function hasStoppedStoring(group, self) {
  const members = await all('groups/members', { group, stale: true })
  return members.some(member => member.peer === self && member.no_store)
}

/** @type {(group: string) => Promise<unknown>} */
export const storeAgain = group => post('groups/set', { group, member: { no_store: false } })

/** @type {(group: string) => Promise<unknown>} forget takes a group off the list of a former member. Its copies stay on the disk. */
export const forget = group => post('groups/leave', { group })
