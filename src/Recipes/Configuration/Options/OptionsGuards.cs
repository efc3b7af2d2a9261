using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>The guards of one container. An options instance gets its guard when it first reads the configuration.</summary>
internal sealed class OptionsGuards(IServiceCollection registered, IServiceProvider services)
{
    /// <summary>Limits what is remembered, because the names and sections of options can come from requests.</summary>
    public const int Capacity = 10_000;

    private readonly ConcurrentDictionary<Instance, OptionsGuard> _guards = new();

    /// <summary>Until the host has started: the options of <c>ValidateOnStart</c>, each with the run that last gave the application an object.</summary>
    private readonly ConcurrentDictionary<Instance, OptionsAttempt?> _awaited = new();

    public DotNetInternals Internals { get; } = new(registered, services);

    /// <summary>The host's configuration. Without a host it is null, and only live options are guarded.</summary>
    public IConfiguration? Configuration { get; set; }

    public Func<IEnumerable<StoredProvider>> Providers { get; set; } = static () => [];

    /// <summary>Called when a guard has a new result. The argument says whether monitors must create their options again.</summary>
    public Action<bool> Changed { get; set; } = static _ => { };

    public ILogger Logger { get => field ??= services.RecipesLog(); set; }

    /// <summary>The exceptions that a guard has seen. A monitor that passes one on is not a failed change listener.</summary>
    public ConditionalWeakTable<Exception, object?> Reported { get; } = [];

    public ICollection<OptionsGuard> All => _guards.Values;

    /// <summary>The clock of the sources.</summary>
    public TimeProvider Time => Providers().FirstOrDefault()?.Settings.Time ?? TimeProvider.System;

    public bool HasStarted { get; private set; }

    /// <summary>The options of <c>ValidateOnStart</c> that have yet to pass with the current values.</summary>
    public IEnumerable<OptionsGuard> Awaited => _awaited.Where(static awaited => awaited.Value is not { IsCurrent: true })
        .Select(awaited => Of(awaited.Key.Type, awaited.Key.Name))
        .OfType<PlainOptionsGuard>();

    /// <summary>
    /// A batch program never starts its host, so a first fallback file waits only for options that appear bound. An existing file has the
    /// last values that worked, so it waits for all options with setup code, which may read the configuration.
    /// </summary>
    public IEnumerable<OptionsGuard> AwaitedByFile(bool exists) =>
        Awaited.Where(guard => exists ? Internals.HasSetup(guard.Type) : Internals.AppearsBound(guard.Type));

    private HashSet<Instance> Live => field ??= [.. services.GetAllIfMarked<LiveOptionsBinding>().Select(static live => new Instance(live.Type, live.Name))];

    public OptionsGuard Of(Type type, string name) => _guards.GetValueOrDefault(new(type, name))
        ?? (_guards.Count < Capacity ? _guards.GetOrAdd(new(type, name), Create(type, name)) : Create(type, name));

    public Subscribers NewSubscribers() => new(() => Changed(false));

    /// <summary>Lists the values to try after a failure, newest first.</summary>
    public IEnumerable<PinnedValues> EarlierValues(OptionsAttempt? good)
    {
        PinnedValues files = [];
        foreach (StoredProvider provider in Providers())
        {
            foreach (ConfigurationValues values in provider.History.AppliedAfter(good?.Sequence ?? 0))
                yield return new() { [provider] = values };
            if (good is null && provider.FileValues is { } file)
                yield return new() { [provider] = files[provider] = file };
        }

        yield return good?.Values ?? files;
    }

    public void ExpectValidation()
    {
        foreach ((Type type, string name) in Internals.ValidatedOnStart())
        {
            if (Of(type, name) is PlainOptionsGuard guard)
                (guard.ValidatesOnStart, _awaited[new(type, name)]) = (true, null);
        }
    }

    /// <summary>A read runs the same validators as the start, which some hosts never reach. It does not run asynchronous ones.</summary>
    public void OnRead(Type type, string name, IOptionsSetup setup, OptionsAttempt attempt)
    {
        Instance read = new(type, name);
        if (_awaited.TryGetValue(read, out OptionsAttempt? last) && last is not { IsCurrent: true } && !setup.HasAsyncValidators && _awaited.TryUpdate(read, attempt, last))
            Changed(false);
    }

    public void OnStarted()
    {
        HasStarted = true;
        _awaited.Clear();
    }

    /// <summary>Receives the options of <c>ValidateOnStart</c>, before the host validates them.</summary>
    public void OnStarting(OptionsGuard[] validated)
    {
        foreach (PlainOptionsGuard guard in All.OfType<PlainOptionsGuard>())
            guard.ValidatesOnStart = validated.Contains(guard);
        Array.ForEach([.. validated.OfType<PlainOptionsGuard>()], static guard => guard.CheckOnStart());
    }

    /// <summary>Runs a check on setup code outside a request. The result is false if it throws or the application has its own factory.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = "Options that the application uses keep their constructor.")]
    public bool WithSetup(Type type, Func<IOptionsSetup, bool> check)
    {
        try
        {
            using IServiceScope scope = services.CreateScope();
            return scope.ServiceProvider.GetService(typeof(IOptionsFactory<>).MakeGenericType(type)) is IOptionsSetup setup && check(setup);
        }
        catch (Exception)
        {
            return false;
        }
    }

    private OptionsGuard Create(Type type, string name) =>
        Live.Contains(new(type, name)) ? new LiveOptionsGuard(type, name, this) : new PlainOptionsGuard(type, name, this);

    private sealed record Instance(Type Type, string Name);
}
