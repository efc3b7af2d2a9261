import { applications, otherRoots } from './applications.js';
import { h } from './dom.js';
import { create, edit, reveal } from './editor.js';
import { age, exact, size, text } from './format.js';
import { counts, instances } from './rollout.js';
import { link } from './route.js';
import { uses } from './uses.js';
import { badge, breadcrumbs, button, filter, muted, nothing, pager, summary, table, title } from './widgets.js';

export const configuration = ({ app, path }) => ({
    source: 'configuration',
    heading: () => title('Configuration', 'The values that your applications load. A saved change reaches them at once.', filter('Filter keys')),
    render: (data, { canWrite }) => [
        h('div', { class: 'bar', key: 'bar' },
            breadcrumbs('configuration', data.path),
            h('div', { class: 'tools' },
                h('a', { class: 'button', href: link('history', { path: data.path }) }, 'History'),
                canWrite && button('Add key', () => create(data.path, true)))),
        !app && !path && applications().length > 0 && h('nav', { class: 'chips', key: 'applications', 'aria-label': 'Other configurations' },
            muted('Each application has its own:'),
            applications().map(item => h('a', { key: item.root, href: link('configuration', { app: item.root }) }, exact(item.name, 40)))),
        otherRoots('configuration', [data.path, ...data.roots.map(status => status.root)], data.roots.length === 0 && data.keys.total === 0),
        data.roots.length > 0 && h('div', { class: 'card roots', key: 'roots' }, data.roots.map(root)),
        data.sections.length > 0 && h('nav', { class: 'chips', key: 'sections', 'aria-label': 'Sections' }, data.sections.map(path =>
            h('a', { key: path, href: link('configuration', { path }) }, exact(path.slice(path.lastIndexOf('/') + 1), 40)))),
        summary(data.keys.total, 'key', data.scan),
        data.keys.total > 0
            ? h('div', { class: 'card', key: 'keys' }, keys(data, canWrite))
            : nothing(data.scan, 'No keys', 'Nothing is stored under ', h('code', null, exact(data.path)), '.'),
        pager(data.keys),
    ],
});

const root = status => h('section', { key: status.root, 'aria-label': `Instances of ${status.root}` },
    h('p', { class: 'summary' }, h('a', { class: 'name', href: link('configuration', { path: status.root }) }, exact(status.root)), counts(status)),
    instances(status));

function keys(data, canWrite) {
    const hasInstances = data.roots.length > 0;
    const columns = [
        ['Key', 'w35'], ['Value'], ['Version', 'number w8'], ['Changed', 'number w15'],
        ...hasInstances ? [['', 'number w12 action']] : [],
        ...canWrite ? [['', 'number w8 action']] : [],
    ];
    return table('Keys', columns, data.keys.items.map(item => ({
        key: JSON.stringify([item.path, item.extraKey]),
        cells: [
            h('a', { class: 'name', href: link('znodes', { path: item.path }) }, exact(item.key)),
            preview(item),
            item.version,
            age(item.modified, ' ago'),
            ...hasInstances ? [h('button', { type: 'button', 'aria-label': `Instances of ${item.key}`, onclick: () => uses(item.path, item.extraKey) }, 'Instances')] : [],
            ...canWrite ? [item.isText && h('button', {
                type: 'button',
                'aria-label': `Edit ${item.key}`,
                onclick: () => edit(item.path, { page: data.path, key: item.extraKey }),
            }, 'Edit')] : [],
        ],
    })));
}

function preview(item) {
    if (item.preview === '') return muted('empty');
    if (item.preview != null) return h('code', null, text(item.preview));
    if (item.label === 'hidden') {
        const onclick = () => reveal(item.path, item.extraKey);
        return [h('span', { class: 'muted', title: 'Hidden' }, '•••••• '), h('button', { type: 'button', class: 'quiet', 'aria-label': `Show ${item.key}`, onclick }, 'Show')];
    }
    return [badge(item.label), item.size != null && muted(` ${size(item.size)}`)];
}
