import { write } from './api.js';
import { ownerOf } from './applications.js';
import { h } from './dom.js';
import { note, openDialog } from './editor.js';
import { age, count, duration, text } from './format.js';
import { link } from './route.js';
import { badge, button, filter, muted, nothing, pager, processLabel, summary, table, title, toast } from './widgets.js';

const tones = { Running: 'info', Succeeded: 'good', Failed: 'bad', Abandoned: 'bad', Interrupted: 'warn', Lost: 'warn' };

export const jobs = ({ item }) => ({
    source: 'jobs',
    heading: () => item
        ? title(text(item), 'The last ten attempts of this job.')
        : title('Jobs', 'Scheduled jobs with their last and next run.', filter('Filter jobs')),
    render: ({ root, scan, problem, list }, { canWrite, now }) => [
        !item && summary(list.total, 'job', scan),
        problem && note('warn', problem),
        list.total === 0
            && nothing(scan, 'No jobs found', 'A job appears here once an application has registered it under ', h('code', null, text(root)), '.'),
        h('div', { class: 'stack', key: 'jobs' }, list.items.map(job => card(job, root, canWrite, now))),
        pager(list),
    ],
});

function card(job, root, canWrite, now) {
    return h('section', { class: 'card', key: job.path },
        h('header', null,
            h('h2', null, h('a', { href: link('jobs', { item: job.name, path: job.path }) }, text(job.name)),
                job.path !== `${root}/${job.name}` && [' ', muted(text(ownerOf(job.path) ?? job.path))]),
            !job.problem && h('div', { class: 'tools' },
                job.isPaused && badge('Paused', 'warn'),
                job.isTriggered && badge('Triggered', 'info'),
                canWrite && actions(job))),
        job.problem ? h('p', null, text(job.problem, 500)) : h('p', null,
            h('code', null, text(job.schedule)), job.timeZone && [' ', muted(text(job.timeZone))], ' · ',
            job.next != null && ['Next run ', time(job.next), muted(job.next > now ? ` (in ${duration(job.next - now)})` : ' (due)'), ' · '],
            job.instances > 0 ? count(job.instances, 'instance') : badge('No instances', 'bad')),
        job.runs.length > 0 && runs(job));
}

const time = value => h('time', { datetime: new Date(value).toISOString() }, new Date(value).toLocaleString());

const runs = job => table('Runs', [['Scheduled', 'w20'], ['Outcome'], ['Instance', 'w20'], ['Started', 'number w15'], ['Duration', 'number w12']],
    job.runs.map(run => ({
        key: `${run.scheduled} ${run.attempt}`,
        cells: [
            [time(run.scheduled), run.isManual && muted(' manual')],
            [badge(run.outcome, `dot ${tones[run.outcome]}`), run.attempt > 1 && muted(` attempt ${run.attempt}`),
                run.hasError && h('div', null, run.error == null ? h('a', { href: link('jobs', { item: job.name, path: job.path }) }, 'Show the error') : text(run.error, 400))],
            processLabel({ identity: run.instance }),
            age(run.started, ' ago'),
            run.duration == null ? '–' : run.duration < 1000 ? `${Math.round(run.duration)} ms` : duration(run.duration),
        ],
    })));

const actions = job => [
    button('Run now', () => confirmRun(job)),
    job.isPaused
        ? button('Resume job', () => send('resume', job, 'Resumed.').catch(error => toast(error.message)))
        : button('Pause job', () => send('pause', job, 'Paused.').catch(error => toast(error.message))),
];

async function send(action, job, done) {
    const { instances } = await write(`jobs/${action}`, { path: job.path });
    toast(instances > 0 ? done : `${done} No running instance has this job.`);
    dispatchEvent(new Event('written'));
}

/** A run cannot be undone, so one stray click must not start it. */
function confirmRun(job) {
    const notes = h('div', { role: 'alert' });
    const run = event => {
        event.target.disabled = true;
        send('trigger', job, 'Run requested.').then(() => dialog.close(), error => notes.replaceChildren(note('bad', error.message)));
    };
    const cancel = button('Cancel', () => dialog.close());
    const dialog = openDialog('Run', ownerOf(job.path) ? job.path : job.name, h('p', null, 'This starts one extra run. The schedule does not change.'), notes,
        h('footer', null, cancel, button('Run job', run, 'danger')));
    cancel.focus();
}
