// Replaces the plain list of files on a page for guests (cli/gateway/listing.html) with the folder view.

import { make } from './folderview-icon.js'
import { folderView } from './folderview.js'
import { filler, textsOf } from './format.js'
import { sizes } from './visible.js'

const { lang } = document.documentElement
const form = document.getElementById('listing')
const { archive, version, words, units, partial, remark } = form.dataset

const entries = [...form.querySelectorAll('li')].map(row => ({
  ...row.dataset, name: row.dataset.name, size: row.dataset.kind === 'dir' ? 0 : Number(row.dataset.size),
  position: row.querySelector('input').value, look: row.querySelector('a').href,
}))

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
  const isOneFile = !all && chosen.length === 1 && chosen[0].kind !== 'dir'
  // Without the attribute download, a link that has ended shows its page. With it, no upload is interrupted.
  const mayUpload = document.getElementById('send') !== null
  make('a', { ...mayUpload && { download: '' }, href: isOneFile ? chosen[0].file : address }).click()
}

const texts = textsOf(JSON.parse(words), filler(lang))

form.replaceWith(folderView({
  name: '',
  words: texts,
  downloadText: count => remark.replace('{action}', texts.download(count)), // links for guests are plain HTTP
  size: sizes(lang, units.split(' ')),
  list: () => entries,
  thumbnail: entry => entry.thumbnail,
  picture: entry => entry.file + (entry.file.includes('?') ? '&' : '?') + 'look',
  save: entry => { download([entry], false) },
  address: entry => entry.look,
  download,
}))
