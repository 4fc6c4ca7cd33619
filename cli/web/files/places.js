// Switches between the four places of the web interface, by the fragment of its address.

import * as attention from './attention.js'
import { $, alarm } from './dom.js'

const tabs = ['shares', 'synced', 'followed', 'groups'] // the parts of the place "files"

// views has the place or tab that each address shows. People have bookmarks with the addresses of
// earlier versions.
const views = new Map(Object.entries({
  send: 'send', transfers: 'send', find: 'send',
  files: 'shares', shares: 'shares', synced: 'synced', followed: 'followed', groups: 'groups',
  people: 'people', lan: 'people', names: 'people',
  settings: 'settings', status: 'settings',
}))

let view
let loaders
let changed = () => {}
const placeOf = view => tabs.includes(view) ? 'files' : view

export const isShown = name => view === name

// onChange sets the function to call when another view is shown.
export function onChange(f) { changed = f }

// start shows the view in the address. given has the functions that load the data of each view.
export function start(given) {
  loaders = given
  $('skip').addEventListener('click', event => { // its fragment would be taken for a place
    event.preventDefault()
    $(placeOf(view) + '-h').focus()
  })
  addEventListener('hashchange', () => {
    $('dialog').close() // the dialog belongs to the previous view, when the user goes back
    showAddress(true)
  })
  showAddress(false)
}

// go shows a view immediately, so that the caller can then move the focus.
export function go(name) {
  if (view === name) return
  history.pushState(null, '', '#' + name)
  showAddress(true)
}

// refresh loads the data of the view again.
export function refresh() {
  for (const load of loaders[view] ?? []) load()?.catch(alarm)
}

// showAddress shows the view in the address. If the user went to another place, it also moves the focus there.
function showAddress(moved) {
  const address = location.hash.slice(1)
  const before = view
  view = views.get(address) ?? 'send'
  const place = placeOf(view)
  markCurrent($('bar'), place)
  markCurrent($('tabs'), view)
  for (const section of document.querySelectorAll('main > section')) section.toggleAttribute('hidden', section.id !== place)
  $('main').classList.toggle('first-page', place === 'send')
  for (const tab of tabs) $(tab).hidden = tab !== view
  if (address === 'status') $('technical').open = true
  if (moved) {
    scrollTo(0, 0)
    if (placeOf(before) !== place || !$('tabs').contains(document.activeElement)) $(place + '-h').focus({ preventScroll: true })
  }
  if (address === 'find') $('get').what.focus()
  attention.show($(place + '-h').textContent)
  changed()
  refresh()
}

function markCurrent(nav, name) {
  for (const link of nav.children) {
    if (link.hash === '#' + name) link.setAttribute('aria-current', 'page')
    else link.removeAttribute('aria-current')
  }
}
