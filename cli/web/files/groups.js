// Lists the groups: their members, pins, and the state of the copies.

import { post } from './api.js'
import { avatar } from './avatar.js'
import { $, act, ask, button, copier, h, keyed, pages, setText, show, tell } from './dom.js'
import { follower } from './followed.js'
import { opener } from './here.js'
import { invite } from './invitations.js'
import { lang, t } from './lang.js'
import { askToLeave, askToRemove, forget, hasStoppedStoring, storeAgain } from './membership.js'
import { thumbnail } from './pictures.js'
import { choosePin, pin, unpin } from './pins.js'
import { showVersions } from './pinversions.js'
import { isShown } from './places.js'
import { askToRestore } from './recovery.js'
import { makeRescue } from './rescue.js'
import { ago, dayAndClock, setAlias, size, span, visible, who } from './text.js'
import * as library from './library.js'
import { said, saidIn } from './words.js'

let groups = []
const pinned = new Map() // pins by group ID

const names = h('datalist', { id: 'share-names' }) // names of shares, as suggestions for pinning

export function start() {
  document.body.append(names)
  library.follow('groups', shares => {
    names.replaceChildren(...shares.filter(share => !share.kept).map(share => h('option', { value: share.name })))
  })
}

export function update(now) {
  groups = now.groups
  $('groups-tab').classList.toggle('unused', !groups.length)
  for (const m of groups.flatMap(g => g.members)) if (m.alias && !m.self) setAlias(m.peer, visible(m.alias))
  if (isShown('groups')) drawGroups()
}

export function pinsNow(now) {
  pinned.set(now.id, now)
  if (isShown('groups')) drawGroups()
}

export const shown = drawGroups

function drawGroups() {
  keyed($('groups-list'), [...groups, { forms: true, id: 'forms after ' + groups.length }], g => g.id, g => g.forms ? makeForms() : makeGroup(g))
}

// makeForms returns the forms that create and join a group. Below other groups they are folded.
function makeForms() {
  const form = h('form', { class: 'row', onsubmit: act(async event => {
    const made = await post('groups/create', { group: event.target.elements.group.value.trim() })
    const key = 'p2pshare-recovery-' + made.recovery_key.match(/.{8}/g).join('-') // without hyphens, the digits look like a content ID, which is searched for
    show(t.groupMade(visible(made.group)), h('p', {}, t.recoveryKey),
      h('p', { class: 'mono token' }, key),
      h('p', { class: 'row' }, copier(key, t.keyCopied, t.copyKey),
        Object.assign(button(t.nextInvite, '', () => invite(made)), { className: 'main' })))
  }) }, h('label', { class: 'grow' }, t.newGroupName, h('input', { name: 'group', required: true, autocomplete: 'off', placeholder: t.groupExample })),
    h('button', { class: 'main' }, t.create))
  const join = h('form', { class: 'row', onsubmit: act(async event => {
    await post('groups/join', { group: event.target.elements.as.value.trim(), token: event.target.elements.token.value.trim() })
    tell(t.joined)
  }) }, h('label', { class: 'grow' }, t.orInvitation, h('input', { name: 'token', required: true, autocomplete: 'off', spellcheck: 'false' })),
    h('label', {}, t.calledHere, h('input', { name: 'as', autocomplete: 'off', placeholder: t.groupExample })),
    h('button', {}, t.join))
  const forms = groups.length ? h('details', {}, h('summary', {}, t.anotherGroup), h('div', { class: 'card' }, form, join))
    : h('div', { class: 'card' }, h('p', {}, t.noGroupYet), form, join)
  return { element: h('div', {}, forms, Object.assign(button(t.restoreWithPhraseDots, '', () => askToRestore()), { className: 'plain' })) }
}

function makeGroup(g) {
  const name = h('h2')
  const meta = h('p', { class: 'meta' })
  const wrong = h('p', { class: 'bad' })
  const rescue = makeRescue()
  const members = h('ul', { class: 'list', 'aria-label': t.membersOf(visible(g.group)) })
  const pins = h('ul', { class: 'list', 'aria-label': t.copiesOf(visible(g.group)) })
  const sealed = h('input', { type: 'checkbox', name: 'sealed', checked: true })
  const choose = button(t.keepCopiesDots, '', () => choosePin(g, sealed.checked))
  choose.className = 'main'
  const byName = h('form', { class: 'row', onsubmit: act(async event => {
    const field = event.target.elements.what
    if (await pin(g, { what: field.value.trim() }, visible(field.value))) field.value = ''
  }) }, h('label', { class: 'grow' }, t.keepCopiesOf, h('input', { name: 'what', required: true, list: names.id, autocomplete: 'off', spellcheck: 'false' })),
  h('button', {}, t.keepCopies))
  const form = h('div', { class: 'card' }, h('div', { class: 'row' }, choose, h('label', { class: 'check' }, sealed, t.sealIt)),
    h('details', {}, h('summary', {}, t.copiesByName), byName))
  const inviting = button(t.invite, t.inviteInto(visible(g.group)), () => invite(g))
  const leaving = button(t.leaveDots, t.onThing(t.leave, visible(g.group)), () => askToLeave(g, g.members.find(m => m.self).peer))
  const forgetting = button(t.forgetGroup, t.onThing(t.forgetGroup, visible(g.group)), () => forget(g.id))
  const more = h('p', { class: 'quiet' })
  const lists = h('div', {}, h('h3', { class: 'part' }, t.keptCopies), h('div', {}, pins), more, h('h3', { class: 'part' }, t.members), members)
  const draw = () => pages(pins, pinned.get(g.id)?.pins ?? [], p => [p.id, p.name, p.sealed?.name].join(' '), p => makePin(() => g, p),
    pinned.has(g.id) ? t.noCopies : t.askingGroup, draw, 50)
  return {
    element: h('div', {}, h('div', { class: 'item' }, h('div', { class: 'text' }, name, meta), h('div', { class: 'acts' }, inviting, leaving, forgetting)),
      wrong, rescue.element, form, lists),
    update(now) {
      g = now
      setText(name, '@' + visible(g.group) + (g.follows ? t.followed : ''))
      setText(meta, t.membersOnline(g.members.filter(m => m.up).length, g.members.length))
      const problems = [saidIn(g, 'problem'), saidIn(g, 'warnings')].filter(Boolean).join(' ')
      setText(wrong, problems)
      wrong.hidden = !problems
      wrong.className = g.findings?.some(f => f.state === 'fail') ? 'bad' : 'warn'
      form.hidden = !g.can_pin
      inviting.hidden = !g.can_invite
      leaving.hidden = !g.can_leave
      rescue.update(g.rescue)

      const isFormerMember = !!g.can_forget
      forgetting.hidden = !isFormerMember
      meta.hidden = isFormerMember
      lists.hidden = isFormerMember

      keyed(members, g.members, m => m.peer, m => makeMember(() => g, m))
      draw()
      const left = pinned.get(g.id)?.more
      more.hidden = !left
      setText(more, left ? t.moreCopies(left) : '')
    },
  }
}

/** @type {(m: { roles: string }, role: string) => boolean} */
const hasRole = (m, role) => m.roles.split(',').includes(role)

// describeRoles returns a sentence about what a member does.
function describeRoles(m) {
  const has = role => hasRole(m, role)
  const duties = [has('storage') && t.duties.storage, has('writer') && t.duties.writer, has('admin') && t.duties.admin].filter(Boolean)
  return duties.length ? t.memberDoes(new Intl.ListFormat(lang).format(duties)) : t.roles.reader
}

// makeMember creates the row of a member. group returns the present state of its group.
function makeMember(group, m) {
  const name = h('bdi')
  const state = h('span', { class: 'tag' })
  const meta = h('p', { class: 'meta' })
  const notes = h('p', { class: 'meta' })
  const grant = () => post('groups/grant', { group: group().id, peer: m.peer, role: 'admin' })
  const promote = button(t.makeAdmin, '', () => ask(t.makeAdminAsk(who(m.peer)), t.makeAdminMeans, t.makeAdmin, grant))
  promote.className = 'plain'
  const remove = button(t.removeDots, '', () => askToRemove(group(), m.peer))
  const resume = button(t.storeAgain, '', () => storeAgain(group().id))
  resume.hidden = true
  return {
    element: h('li', { class: 'item' }, avatar(m.peer), h('div', { class: 'text' }, h('h3', {}, name, state), meta, notes),
      h('div', { class: 'acts' }, promote, remove, resume)),
    update(m) {
      const needsAdmin = group().can_invite && group().warnings_keys?.includes('group.one_admin')
      promote.hidden = !needsAdmin || hasRole(m, 'admin')
      promote.setAttribute('aria-label', t.onThing(t.makeAdmin, who(m.peer)))
      remove.hidden = !group().can_invite || !!m.self
      remove.setAttribute('aria-label', t.onThing(t.remove, who(m.peer)))
      if (m.self) offerToStoreAgain(resume, group().id, m)

      setText(name, m.self ? t.thisDevice(who(m.peer)) : who(m.peer))
      setText(state, m.up ? t.online : t.offline)
      state.className = m.up ? 'tag ok' : 'tag bad'
      setText(meta, describeRoles(m))
      setText(notes, [m.lag ? t.catchingUp : '', saidIn(m, 'waiting')].filter(Boolean).join(' · '))
    },
  }
}

/**
 * offerToStoreAgain shows a button if this computer has stopped storing copies. Its roles alone look as if it never stored any.
 * @param {HTMLElement} resume
 * @param {string} group
 * @param {{ peer: string, roles: string }} self
 * @returns {Promise<void>}
 */
async function offerToStoreAgain(resume, group, self) {
  if (resume.dataset.roles === self.roles) return
  resume.dataset.roles = self.roles

  const hasStopped = !hasRole(self, 'storage') && await hasStoppedStoring(group, self.peer).catch(() => false) // the group shows its problem
  if (resume.dataset.roles === self.roles) resume.hidden = !hasStopped
}

const healths = { ok: 'ok', copying: '', degraded: 'warn', lost: 'bad', 'no room': 'warn', unknown: '' }

const sealedName = /^sealed-[a-z2-7]{26}(?=\.|$)/

// makePin creates the row of a pin. group returns the present state of its group.
function makePin(group, p) {
  const g = group()
  const secret = !!p.sealed || sealedName.test(p.name)
  const title = nameRow(p)
  const mine = g.members.some(m => m.self && m.peer === p.by)
  const health = h('span', { class: 'tag' })
  const meta = h('p', { class: 'meta' })
  const wrong = h('p')
  const bar = h('progress', { max: 1, 'aria-label': t.copiesOfThing(title) })
  const copies = h('ul', { class: 'copies', 'aria-label': t.copies })
  const inviting = button(t.invite, t.inviteForCopy(title), () => invite(g))
  const stop = button(t.stopCopies, t.stopCopiesOf(title), () => unpin(g.id, p, title))
  stop.className = 'plain'
  const restore = p.name && button(t.restoreDots, t.onThing(t.restoreVersion, title), () => showVersions(g.id, p.name, title))
  return {
    element: h('li', {}, h('div', { class: 'item' }, thumbnail({ name: title, kind: p.sealed?.kind ?? p.kind }),
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, title), health), bar, meta, wrong, copies),
      h('div', { class: 'acts' }, inviting, !secret && opener(p, title), restore,
        p.kind === 'dir' && p.name && !secret && !mine && follower(p.name, () => '@' + g.group), stop))),
    update(now) {
      p = now
      const findings = p.repeat?.findings ?? [] // the worst comes first
      const look = findings[0]?.state === 'fail' ? 'bad' : 'warn'
      setText(wrong, findings.map(said).join(' '))
      wrong.className = look
      wrong.hidden = !findings.length

      const unconfirmed = p.health === 'ok' && group().stale
      const repeatsBadly = p.health === 'ok' && findings.length > 0
      setText(health, repeatsBadly ? t.repeatsBadly : unconfirmed ? t.notCurrent : t.health[p.health] ?? p.state)
      health.className = 'tag ' + (repeatsBadly ? look : unconfirmed ? 'warn' : healths[p.health] ?? 'warn')
      bar.hidden = p.health !== 'copying' || !p.total
      if (p.total) bar.value = p.done / p.total
      setText(meta, [p.date && dayAndClock(p.date), size(p.size), secret ? t.isSealed : t.isReadable, p.has_gaps && t.hasGaps, t.copiesReady(p.verified, p.wanted), p.eta_s ? t.left(span(p.eta_s)) : '', p.needs_remedy && saidIn(p, 'remedy'), ...describeRepeat(p.repeat)].filter(Boolean).join(' · '))
      inviting.hidden = !p.needs_member || !group().can_invite
      stop.hidden = !group().can_pin
      const all = [...(p.copies ?? []).map(c => ({ ...c, there: true })), ...(p.absent ?? []).map(peer => ({ peer }))]
      keyed(copies, all, c => c.peer + ' ' + !!c.there, makeCopy)
    },
  }
}

/**
 * nameRow returns the title of a pin. An encrypted one that this computer can't open keeps the suffix of a second name.
 * @param {{ id: string, name: string, by: string, sealed?: { name: string } }} p
 * @returns {string}
 */
function nameRow(p) {
  if (p.sealed) return visible(p.sealed.name)
  if (sealedName.test(p.name)) return t.sealedBy(who(p.by)) + visible(p.name.replace(sealedName, ''))
  return visible(p.name) || p.id.slice(0, 15)
}

/**
 * describeRepeat says how often this device pins a name again, and when that last reached another device.
 * @param {{every_s: number, safe_at?: string}} [repeat]
 * @returns {string[]}
 */
function describeRepeat(repeat) {
  if (!repeat) return []
  return [t.repeatedEvery(span(repeat.every_s)), repeat.safe_at ? t.foundElsewhere(ago(repeat.safe_at)) : t.notFoundElsewhere]
}

function makeCopy(c) {
  const element = h('li', { class: c.there ? '' : 'gone' })
  return {
    element,
    update(c) {
      setText(element, c.there ? '✓ ' + who(c.peer) : t.copyAway(who(c.peer)))
      if (c.verified) element.title = t.checkedAgo(ago(c.verified))
    },
  }
}
