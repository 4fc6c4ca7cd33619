// The newest shares of this device, for the views that show them. They are loaded when
// such a view is open, and again after each change.

import { list, one } from './api.js'
import { alarm, soon } from './dom.js'
import { isShown } from './places.js'

const step = 500
let most = step // number of shares to load
let shares = [] // newest first
let byPath = new Map()
let loading
let told = false // the first event arrives right after connecting; before that, don't load the list, because it would be loaded twice
const readers = []

// follow registers a function that is called after loading, while its view is open. It
// gets the shares, and also the total number and size if there are more shares.
export function follow(view, draw) { readers.push({ view, draw }) }

const open = () => readers.filter(reader => isShown(reader.view))

/** @type {Promise<void>} */
let newestRequest

/** @type {() => Promise<void>} load resolves when the list is at least as new as this call, or after an error. */
export async function load() {
  newestRequest = requestList()
  for (let awaited; awaited !== newestRequest;) {
    awaited = newestRequest
    await awaited
  }
}

// requestList loads the list, and cancels an earlier request.
async function requestList() {
  loading?.abort()
  const mine = loading = new AbortController()
  const rows = []
  let all // total number and size, if there are more shares
  try {
    for await (const share of list('shares', { newest: true, limit: most }, mine.signal)) rows.push(share)
    if (rows.length === most) all = await one('status')
    if (mine !== loading) return
  } catch (error) {
    alarm(error)
    return
  }
  shares = rows
  byPath = new Map(shares.map(share => [share.path, share]))
  for (const reader of open()) reader.draw(shares, all)
}

const reload = soon(() => { if (open().length) load() })

export function shown() { if (told) load() }
export function changed() {
  told = true
  reload()
}

// more loads further, older shares.
export function more() {
  if (shares.length < most) return // already loading
  most += step
  load()
}

// at returns the share of a path.
export const at = path => byPath.get(path)

// has reports whether the list contains a share with this content ID.
export const has = id => shares.some(share => share.id === id && !share.kept)
