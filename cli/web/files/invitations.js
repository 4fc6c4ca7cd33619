// Invitations to a group. One is sent to a device as a message, or the user passes it on as a text.

import { post } from './api.js'
import { makeCircle } from './avatar.js'
import { devices } from './devices.js'
import { $, ask, copier, h, show, tell } from './dom.js'
import { t } from './lang.js'
import { go } from './places.js'
import { visible, who } from './text.js'
import { said } from './words.js'

const validFor = 86400 // seconds
const defaultRole = 'voter' // as in the terminal

/**
 * invite asks which device to invite, and in which role.
 * @param {{id: string, group: string, members?: {peer: string}[]}} group
 * @returns {Promise<void>}
 */
export async function invite({ id, group, members = [] }) {
  const roles = h('fieldset', {}, h('legend', {}, t.theyMay), Object.entries(t.roles).map(([value, text]) =>
    h('label', { class: 'check' }, h('input', { type: 'radio', name: 'role', value, checked: value === defaultRole }), text)))
  const makeToken = async () => (await post('groups/invite', { group: id, role: roles.querySelector(':checked').value, ttl_s: validFor })).token
  const others = devices().filter(device => !members.some(member => member.peer === device.peer))
  const circles = others.length > 0 && [h('p', {}, t.pressToInvite), h('div', { class: 'circles' }, others.map(device => makeInviter(device, makeToken)))]
  const wantsText = ask(t.inviteInto('@' + visible(group)), h('div', {}, roles, circles), t.makeInvitation)
  if (circles) $('dialog').querySelector('.main').className = '' // pressing a device is the shorter way
  if (!await wantsText) return
  const token = await makeToken()
  show(t.invitationInto(visible(group)), h('p', {}, t.invitationUse), h('p', {}, copier(token, t.invitationCopied, t.copyInvitation)),
    h('p', { class: 'mono token' }, token))
}

/**
 * makeInviter creates the button that sends an invitation to a device. It marks strangers, because any device can use any name.
 * @param {{peer: string, contact: boolean, neighbor?: object}} device
 * @param {() => Promise<string>} makeToken
 * @returns {HTMLElement}
 */
function makeInviter({ peer, contact, neighbor }, makeToken) {
  const name = who(peer)
  const circle = makeCircle(peer, async () => {
    await post('send', { to: peer, text: await makeToken(), detached: true, expire_s: validFor })
    $('dialog').close()
    tell(t.invitationSent(name))
  })
  circle.show({ name, state: !contact ? t.notAContact : neighbor ? t.isNearby : t.isAway, action: t.onThing(t.invite, name), away: !neighbor })
  return circle.element
}

/**
 * offerToJoinGroup asks before it uses an invitation, because a member stores the files of the others.
 * @param {string} token
 * @returns {Promise<boolean>} whether this computer has joined
 */
export async function offerToJoinGroup(token) {
  if (!await ask(t.join, said({ key: 'error.is_invitation' }), t.join, () => post('groups/join', { token }))) return false
  go('groups')
  tell(t.joined)
  return true
}
