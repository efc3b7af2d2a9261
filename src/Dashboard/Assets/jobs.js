import { write } from './api.js';
import { ownerOf } from './applications.js';
import { h } from './dom.js';
import { ask, note } from './editor.js';
import { age, count, duration, exact, text } from './format.js';
import { link } from './route.js';
import { badge, button, filter, muted, nothing, pager, processLabel, summary, table, title, toast } from './widgets.js';

const tones = { Running: 'info', Succeeded: 'good', Failed: 'bad', Abandoned: 'bad', Interrupted: 'warn', Lost: 'warn', Canceled: '' };
const doubleTap = 500;

/** The paths of the jobs that are being paused or resumed. */
const switching = new Set();

export const jobs = ({ item }) => ({
    source: 'jobs',
    heading: () => item
        ? title(exact(item), 'The last ten attempts of this job.')
        : title('Jobs', 'Scheduled jobs with their last and next run.', filter('Filter jobs')),
    render: ({ root, scan, problem, list }, { canWrite, now }) => [
        !item && summary(list.total, 'job', scan),
        problem && note('warn', problem),
        list.total === 0
            && nothing(scan, 'No jobs found', 'A job appears here once an application has registered it under ', h('code', null, exact(root)), '.'),
        h('div', { class: 'stack', key: 'jobs' }, list.items.map(job => card(job, root, canWrite, now))),
        pager(list),
    ],
});

function card(job, root, canWrite, now) {
    return h('section', { class: 'card', key: job.path },
        h('header', null,
            h('h2', null, h('a', { href: link('jobs', { item: job.name, path: job.path }) }, exact(job.name)),
                job.path !== `${root}/${job.name}` && [' ', muted(text(ownerOf(job.path) ?? job.path))]),
            !job.problem && h('div', { class: 'tools' },
                job.isPaused && badge('Paused', 'warn'),
                job.isTriggered && badge('Triggered', 'info'),
                job.isOverrunning && badge('Overrunning', 'bad'),
                job.isCanceling && badge('Canceling', 'warn'),
                canWrite && actions(job))),
        job.problem ? h('p', null, text(job.problem, 500)) : h('p', null,
            h('code', null, text(job.schedule)), job.timeZone && [' ', muted(text(job.timeZone))], ' · ',
            job.next != null && ['Next run ', time(job.next), muted(job.next > now ? ` (in ${duration(job.next - now)})` : ' (due)'), ' · '],
            job.instances > 0 ? count(job.instances, 'instance') : badge('No instances', 'bad')),
        job.pending.map(run => h('p', null, badge(run.retry == null ? 'Rerun waiting' : 'Retry waiting', 'info'),
            ` Attempt ${run.attempt} for `, time(run.scheduled), run.retry != null && [' is due at ', time(run.retry)])),
        job.lastFailure && lastFailure(job, job.lastFailure),
        job.runs.length > 0 && runs(job, canWrite));
}

const time = value => h('time', { datetime: new Date(value).toISOString() }, new Date(value).toLocaleString());

const lastFailure = (job, { started, instance, error }) => h('p', { key: 'failure' },
    h('a', { href: link('jobs', { item: job.name, path: job.path }) }, 'Last failure'), ' ', time(started), ' on ', processLabel({ identity: instance }),
    error && [': ', text(error, 400)]);

const runs = (job, canWrite) => table('Runs', [['Scheduled', 'w20'], ['Outcome'], ['Instance', 'w20'], ['Started', 'number w15'], ['Duration', 'number w12']],
    job.runs.map(run => ({
        key: `${run.scheduled} ${run.attempt} ${run.started}`,
        cells: [
            [time(run.scheduled), run.isManual && muted(' manual'),
                canWrite && run.outcome !== 'Running' && h('div', null, button('Run again', () => confirmRerun(job, run)))],
            [badge(run.outcome, `dot ${tones[run.outcome]}`), run.attempt > 1 && muted(` attempt ${run.attempt}`),
                run.hasError && h('div', null, run.error == null ? h('a', { href: link('jobs', { item: job.name, path: job.path }) }, 'Show the error') : text(run.error, 400))],
            processLabel({ identity: run.instance }),
            age(run.started, ' ago'),
            run.duration == null ? '–' : run.duration < 1000 ? `${Math.round(run.duration)} ms` : duration(run.duration),
        ],
    })));

const isUnfinished = job => ['Running', 'Interrupted', 'Lost'].includes(job.runs[0]?.outcome);

const actions = job => [
    (isUnfinished(job) || job.isTriggered || job.pending.length > 0) && button('Cancel run', () => confirmCancel(job)),
    button('Run now', () => confirmRun(job)),
    job.isPaused ? toggle(job, 'Resume job', 'resume', 'Resumed.') : toggle(job, 'Pause job', 'pause', 'Paused.'),
];

/** The opposite button takes this one's place. It is disabled at first, because a touch screen can report a double tap as two single clicks. */
function toggle(job, label, action, done) {
    const onclick = async ({ currentTarget: sender }) => {
        switching.add(job.path);
        sender.disabled = true;
        try {
            await send(action, job, done);
            setTimeout(() => switching.delete(job.path), doubleTap);
        } catch (error) {
            toast(error.message);
            switching.delete(job.path);
            sender.disabled = false;
        }
    };
    return Object.assign(button(label, onclick), { disabled: switching.has(job.path) });
}

async function send(action, job, done, fields) {
    const { instances } = await write(`jobs/${action}`, { path: job.path, ...fields });
    toast(instances > 0 ? done : `${done} No running instance has this job.`);
    dispatchEvent(new Event('written'));
}

const confirmRun = job => ask(nameOf(job), 'Run', 'Run job', 'This starts one extra run. The schedule does not change.',
    () => send('trigger', job, 'Run requested.'));

const confirmRerun = (job, run) => ask(nameOf(job), 'Run', 'Run job', ['This runs the occurrence of ', time(run.scheduled), ' again.'],
    () => send('rerun', job, 'Run requested.', { scheduled: new Date(run.scheduled).toISOString() }));

const confirmCancel = job => ask(nameOf(job), 'Stop', 'Stop run',
    'This cancels the run in progress, or else the runs that are waiting. The schedule does not change.',
    () => send('cancel', job, 'Cancellation requested.'));

const nameOf = job => ownerOf(job.path) ? job.path : job.name;
