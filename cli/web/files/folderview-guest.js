// Replaces the plain list of files on a page for guests (cli/internal/control/gateway/listing.html) with the folder view.

import { make } from './folderview-icon.js'
import { folderView } from './folderview.js'
import { filler, textsOf } from './format.js'
import { sizes } from './visible.js'

const { lang } = document.documentElement
const form = document.getElementById('listing')
const { archive, version, words, units, partial, remark, unreachable } = form.dataset

/** @import { Entry } from './folderview-icon.js' */

/** @type {(page: Document, folder?: Entry) => Entry[]} The position of an entry begins with that of its folder, as in 2/0. */
const readEntries = (page, folder) => [...page.getElementById('listing')?.querySelectorAll('li') ?? []].map(row => ({
  ...row.dataset, name: row.dataset.name, size: row.dataset.kind === 'dir' ? 0 : Number(row.dataset.size),
  position: (folder ? folder.position + '/' : '') + row.querySelector('input').value, look: row.querySelector('a').getAttribute('href'),
}))

const entries = readEntries(document)

/** @type {(address: string) => Promise<Document>} */
async function fetchPage(address) {
  const answer = await fetch(address).catch(() => { throw new Error(unreachable) })
  const page = new DOMParser().parseFromString(await answer.text(), 'text/html')
  if (!answer.ok) throw new Error((page.querySelector('main') ?? page.body).textContent.trim())
  return page
}

/** @type {(folder: Entry) => Promise<Entry[]>} listInside reads the pages of a subfolder, because going there would lose the ticks. */
async function listInside(folder) {
  const inside = []
  for (let address = folder.file; address;) {
    const page = await fetchPage(address)
    inside.push(...readEntries(page, folder))
    address = page.querySelector('a[rel=next]')?.getAttribute('href')
  }
  return inside
}

/** @type {(entry: Entry, parameter: string) => string} */
const addressWith = (entry, parameter) => entry.file + (entry.file.includes('?') ? '&' : '?') + parameter

/**
 * download saves several entries as one archive, because phones allow only one download for each tap.
 * @type {import('./folderview.js').Options['download']}
 */
function download(chosen, all) {
  const address = new URL(archive, location.href)
  const isWhole = all && !(partial && document.querySelector('.fv-tick:checked'))
  if (!isWhole) {
    address.searchParams.set('pick', chosen.map(entry => entry.position).join('.'))
    address.searchParams.set('version', version)
  }
  const single = !all && chosen.length === 1 && (chosen[0].kind === 'dir' ? addressWith(chosen[0], 'format=zip') : chosen[0].file)
  // Without the attribute download, a link that has ended shows its page. With it, no upload is interrupted.
  const mayUpload = document.getElementById('send') !== null
  make('a', { ...mayUpload && { download: '' }, href: single || address }).click()
}

const texts = textsOf(JSON.parse(words), filler(lang))

form.replaceWith(folderView({
  name: document.querySelector('h1').textContent,
  words: texts,
  downloadText: count => remark.replace('{action}', texts.download(count)), // links for guests are plain HTTP
  size: sizes(lang, units.split(' ')),
  list: folder => folder ? listInside(folder) : entries,
  thumbnail: entry => entry.thumbnail,
  picture: entry => addressWith(entry, 'look'),
  save: entry => { download([entry], false) },
  address: entry => entry.kind === 'dir' ? undefined : entry.look,
  download,
}))
