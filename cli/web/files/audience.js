// Lets the user choose who can see and download a share.

import { devices } from './devices.js'
import { h, keyed, setText } from './dom.js'
import { t } from './lang.js'
import { who } from './text.js'

const peopleOf = scope => [scope?.to, ...scope?.also ?? []].filter(Boolean)

/** @type {(scope?: { by_link?: boolean, to?: string }) => boolean} People who were chosen one by one need no link. */
const needsLink = scope => !!scope?.by_link && !scope.to

// describeAudience returns who can download a share with this scope.
export function describeAudience(scope) {
  const people = peopleOf(scope)
  return [people.length && t.forOneOnly(people.map(who).join(', ')), scope?.lan_only && t.scopeNearby,
    scope?.unlisted && (needsLink(scope) ? t.scopeLink : t.scopeName)]
    .filter(Boolean).join(' · ') || t.scopeEveryone
}

const peopleMax = 50 // devices to choose from

// makeAudience returns the fields for choosing an audience, which begin with scope. readScope
// returns the choice, isChanged reports whether that differs from the beginning, and draw
// updates the devices to choose from.
export function makeAudience(scope) {
  const chosen = new Set(peopleOf(scope))
  const first = chosen.size ? 'people' : scope?.lan_only ? 'lan_only' : needsLink(scope) ? 'by_link' : scope?.unlisted ? 'unlisted' : ''
  const select = h('select', { name: 'scope', onchange: draw },
    [['by_link', t.scopeLink], ['unlisted', t.scopeName], ['people', t.scopePeople], ['lan_only', t.scopeNearby], ['', t.scopeEveryone]]
      .filter(([value]) => value !== 'unlisted' || value === first) // only a share that has this audience can keep it
      .map(([value, text]) => h('option', { value, selected: value === first }, text)))
  const list = h('ul', { class: 'choices', 'aria-label': t.scopePeople })

  function draw() {
    list.hidden = select.value !== 'people'
    if (list.hidden) return
    const ids = new Set([...devices().slice(0, peopleMax).map(device => device.peer), ...chosen])
    keyed(list, [...ids], id => id, makeChoice, t.nobodyToChoose)
  }

  function makeChoice(id) {
    const name = h('bdi')
    const box = h('input', { type: 'checkbox', checked: chosen.has(id), onchange: () => box.checked ? chosen.add(id) : chosen.delete(id) })
    return { element: h('li', {}, h('label', { class: 'check' }, box, name)), update: () => setText(name, who(id)) }
  }

  function readScope() {
    const kept = select.value === first && scope // has restrictions that the command line can combine with this one
    if (select.value === 'by_link') return { ...kept, unlisted: true, by_link: true }
    if (select.value !== 'people') return select.value ? { ...kept, [select.value]: true } : undefined
    if (!chosen.size) throw new Error(t.choosePerson)
    const [to, ...also] = chosen
    return { ...kept, to, also }
  }

  function isChanged() {
    const before = peopleOf(scope)
    const hasOtherPeople = chosen.size !== before.length || before.some(id => !chosen.has(id))
    return select.value !== first || (first === 'people' && hasOtherPeople)
  }

  draw()
  return { element: h('div', {}, h('label', { class: 'inline wide' }, h('span', {}, t.whoCanSee), select), list), select, readScope, isChanged, draw }
}
