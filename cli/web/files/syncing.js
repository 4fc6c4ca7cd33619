// Begins to sync a folder, or joins one with a code. The synced folders are listed by synced.js.

import { post } from './api.js'
import { browse, browseOrName } from './browse.js'
import { codeSearch } from './codes.js'
import { $, act, setText, tell } from './dom.js'
import { here, lastName } from './here.js'
import { t } from './lang.js'
import { go } from './places.js'
import { invite, showFolder } from './synced.js'
import { among } from './text.js'

let place = '' // path that the user has chosen for the folder to join; empty: a new folder in that for received files

export function start() {
  const search = codeSearch($('join').code, $('joining'),
    { looking: t.lookingForDevice, dialling: t.reachingDevice, elsewhere: t.deviceElsewhere, note: t.syncElsewhere, cancel: t.cancelJoining }, join)
  $('sync-begin').addEventListener('click', act(async () => {
    const folder = await browse(t.chooseToSync)
    if (folder) await invite(folder.path)
  }))
  $('join-open').addEventListener('click', () => {
    showForm(Boolean($('join-card').hidden))
    $('join').code.focus()
  })
  $('join').addEventListener('submit', act(() => {
    if (!place && !here.folder) throw new Error(t.noFolderToSave)
    $('join-note').hidden = true
    search.take() // not awaited, because the next click may cancel it
    $('joining').scrollIntoView({ block: 'nearest' })
  }))
  $('join-change').addEventListener('click', act(choosePlace))
  $('join-usual').addEventListener('click', () => {
    setPlace('')
    $('join-change').focus() // this button disappears
  })
}

// offerToJoin opens the form for joining with a code that the user has entered elsewhere. It does not join, because the other
// devices can then write to this one.
export function offerToJoin(code) {
  go('synced')
  showForm(true)
  $('join').code.value = code
  $('join-note').hidden = false
  $('join-card').scrollIntoView({ block: 'nearest' })
  $('join-now').focus()
}

/** @param {boolean} isOpen */
function showForm(isOpen) {
  $('join-card').hidden = !isOpen
  $('join-open').setAttribute('aria-expanded', String(isOpen))
}

async function choosePlace() {
  const path = await browseOrName(t.chooseJoinPlace)
  if (path) setPlace(path)
}

function setPlace(path) {
  place = path
  shown()
}

// shown says where a joined folder goes.
export function shown() {
  setText($('join-place'), place ? t.joinsAs(among(place)) : t.joinsInto(among(here.folder) || t.noFolder))
  $('join-merges').hidden = $('join-usual').hidden = !place
  $('join-now').setAttribute('aria-describedby', place ? 'join-place join-merges' : 'join-place')
}

async function join(code, on, signal) {
  const dir = await post('sync', { code, ...(place && { dir: place }), choose_later: $('join').later.checked, detached: true }, on, signal)
  setPlace('')
  $('join').later.checked = false
  showForm(false)
  showFolder(dir)
  tell(t.folderJoined(among(lastName(dir.dir))))
}
