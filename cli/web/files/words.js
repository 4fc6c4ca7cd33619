// Returns the texts for errors, warnings, problems and findings of the API. The API sends them in
// English for a terminal, and with keys for the section "messages" of cli/language.

import { fill, messages } from './lang.js'
import { size } from './text.js'

const known = key => Object.hasOwn(messages, key) ? messages[key] : undefined

const formatSizes = values => Object.fromEntries(Object.entries(values ?? {})
  .map(([name, value]) => [name, name.endsWith('_bytes') ? size(value) : value]))

// said returns the text for an error of the API or of this page, a warning, a finding of doctor,
// or a problem of a file. If there is no text for its key or kind, it returns a general sentence
// and the English text.
export function said(what) {
  if (what instanceof Error && !('reason' in what && what.reason)) return what.message
  const text = known(what.key) ?? known(what.kind)
  const describeCause = what.key === 'add.left_out' ? said : causeOf // all other causes are those of synced files
  if (text) return fill(text, translateCause(formatSizes(what.values), describeCause))
  const sentence = known('reason.' + what.reason) ?? messages[what.reason ? 'reason.failed' : 'other.notice']
  const detail = withoutCommands(what.message ?? what.why ?? '')
  return detail ? fill(messages['other.detail'], { sentence, detail }) : sentence
}

/**
 * causeOf returns why a file of a synced folder waits, and the remedy. Some keys have a text of their own for such files.
 * @param {{key?: string, why: string}} problem
 * @returns {string}
 */
export const causeOf = problem => known('synced_file.' + problem.key) ?? said(problem)

/**
 * translateCause returns the values of a message, with the cause "why" in the user's language.
 * @param {Record<string, any>} values
 * @param {typeof causeOf} describe
 * @returns {Record<string, any>}
 */
const translateCause = (values, describe) => values.why ? { ...values, why: describe({ key: values.why_key, why: values.why }) } : values

// saidIn is like said for a field of an object, such as "problem", whose key is in "problem_key".
// If the field is a list, it joins the texts. It returns '' if the field is empty.
export function saidIn(object, field) {
  const keys = object?.[field + '_keys'] ?? [object?.[field + '_key']]
  return [object?.[field] ?? []].flat().filter(Boolean).map((message, i) => said(object.findings?.find(f => f.key === keys[i]) ?? { key: keys[i], message })).join(' ')
}

// titleOf returns the heading for a finding of doctor.
export const titleOf = ({ check, subject }) => fill(known('check.' + check) ?? '{subject}', { subject })

const command = /\bp2pshare [a-z]|(^|[\s(])--[a-z]|config\.toml|P2PSHARE_/

// withoutCommands returns an English text without the parts that mention commands, flags or
// settings. It also removes conditions that only introduce such a part, for example "if it
// is lost: p2pshare group recover".
const withoutCommands = text => text.split(/\n|; /).map(clause => {
  const [part, cut] = clause.split(/: (?=p2pshare [a-z]|--)|, (?=or --|p2pshare [a-z])/)
  return cut && /^(only )?(if|for|to) /.test(part) ? '' : part.trim().replace(/^or /, '')
}).filter(part => part && !command.test(part)).join('; ')
