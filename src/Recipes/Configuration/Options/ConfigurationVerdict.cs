using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What the guards know about the configuration at one moment. The report, the health check and the fallback file all follow it.</summary>
internal sealed class ConfigurationVerdict(OptionsGuards guards)
{
    public OptionsGuards Guards => guards;

    /// <summary>Whether <c>ValidateOnStart</c> may yet reject the values. It is read first, so that no rejection in between is missed.</summary>
    public bool IsProvisional { get; } = guards.Awaited.Any();

    public bool HoldsBackFirstFile { get; } = guards.AwaitedByFile(exists: false).Any();

    public bool HoldsBackExistingFile { get; } = guards.AwaitedByFile(exists: true).Any();

    public OptionsFailure[] Failures { get; } =
        [.. guards.All.SelectMany(static guard => guard.Failures(), static (guard, failure) => failure with { Guard = guard })];

    /// <summary>Omits the client's options, which can search the whole configuration without checking it.</summary>
    public OptionsAttempt[] Successes { get; } =
        [.. guards.All.Where(static guard => guard.Type != typeof(CoordinationOptions)).SelectMany(static guard => guard.Successes)];

    /// <summary>These are no rejections, so they undo no change and do not hold back the fallback file.</summary>
    public SubscriberProblem[] Subscribers { get; } = [.. guards.All.Select(static guard => new SubscriberProblem(guard, guard.Subscribers.State))
        .Where(static problem => problem.State is not { IsPending: false, HasFailed: false, IsLost: false })];

    public OptionsFailure[] Rejections => Array.FindAll(Failures, static failure => failure.IsRejection);

    public string[] HeldBack => [.. Rejections.Select(static failure => failure.Guard!.Label).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    public bool HasListenerFailed(StoredProvider provider) => provider.ListenerError is { } thrown
        && new AggregateException(thrown).Flatten().InnerExceptions.Any(error => !guards.Reported.TryGetValue(error, out _));

    public OptionsFailure? RejectionOf(StoredProvider provider) => Array.Find(Rejections, failure => Concerns(failure.Attempt, provider));

    /// <summary>A source reports on a section that it supplies or has deleted. If no source supplies it, they all do.</summary>
    public bool Concerns(OptionsAttempt run, StoredProvider provider) =>
        run.Reads.Touch(provider.Values) || run.Reads.Touch(provider.State.Approved) || !guards.Providers().Any(other => run.Reads.Touch(other.Values));
}

internal sealed record SubscriberProblem(OptionsGuard Guard, SubscriberState State)
{
    public string Message => $"A subscriber to {Guard.Label} " + State switch
    {
        { IsLost: true } => "threw an exception and receives no more changes. Subscribe again, or restart the instance.",
        { HasFailed: true } => "threw an exception, and may still use the previous values. It receives the next change.",
        _ => "is still processing a change.",
    };
}
