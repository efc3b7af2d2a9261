using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>The result of binding one options instance on trial.</summary>
/// <param name="Options">The bound object, or null if binding or validation failed. The application never gets it.</param>
internal sealed record OptionsTrial(IChangeToken Token, SnapshotScope Snapshot, KeyReads Reads, object? Options, ConfigurationViolation[] Violations)
{
    /// <summary>Whether only the steps of <see cref="EarlySetup"/> ran.</summary>
    public bool IsPartial { get; init; }

    public SnapshotScope LastValid { get; init; } = Snapshot;

    /// <summary>The snapshot from which the application's objects are bound.</summary>
    public SnapshotScope InUse { get; init; } = Snapshot;
}

/// <summary>Binds one options instance on trial after each change, and remembers the last snapshot for which it was valid.</summary>
/// <remarks>
/// It keeps the snapshot and not the object, because setup code can depend on a request's scope. It takes no lock, because that code can
/// wait for a service that is reading these options.
/// </remarks>
internal sealed class OptionsGuard(Type type, string name, bool startsPartial, IServiceProvider services)
{
    private readonly IConfiguration _configuration = services.GetRequiredService<IConfiguration>();
    private readonly KnownViolations _known = services.GetRequiredService<KnownViolations>();
    private readonly ILogger _logger = services.RecipesLog();
    private readonly CancellationToken _started = services.GetService<IHostApplicationLifetime>()?.ApplicationStarted ?? default;

    /// <summary>Live options report their own binding and validation errors, and keep their own last valid object.</summary>
    private readonly bool _isLive = services.GetServices<LiveOptionsBinding>().Any(live => live.Type == type && live.Name == name);
    private OptionsTrial? _last;
    private volatile bool _wasRead;

    public Type Type { get; } = type;

    public string Name { get; } = name;

    public OptionsTrial Current
    {
        get
        {
            OptionsTrial? last = Volatile.Read(ref _last);
            bool isPartial = startsPartial && !_wasRead && !_started.IsCancellationRequested;
            if (last is { Token.HasChanged: false, Snapshot.IsLatest: true } && last.IsPartial == isPartial)
                return last;

            OptionsTrial trial = Try(isPartial) with { IsPartial = isPartial };
            trial = trial with { Violations = Classify(trial, last) };
            ConfigurationViolation[] blocking = [.. trial.Violations.Where(_known.Blocks)];
            if (last is not null && blocking.Length > 0)
                trial = trial with { LastValid = last.LastValid, InUse = last.LastValid };
            else if (last is not null && trial.Options is null)
                trial = trial with { LastValid = last.LastValid };

            if (ReferenceEquals(Interlocked.CompareExchange(ref _last, trial, last), last))
                Log(blocking.ExceptBy(last?.Violations.Select(static old => old.Identity) ?? [], static added => added.Identity, StringComparer.Ordinal));
            return trial;
        }
    }

    private string Label => Name.Length == 0 ? Type.Name : $"{Type.Name} '{Name}'";

    /// <summary>Returns a guard for each instance of a type, or none if the application has its own factory for it.</summary>
    public static OptionsGuard[] AllOf(Type type, IServiceProvider services)
    {
        try
        {
            using IServiceScope scope = services.CreateScope();
            bool isPartial = services.GetRequiredService<EarlySetup>().IsPartial(type);
            return [.. FactoryOf(type, isPartial, scope)?.NamesIn(services).Select(name => new OptionsGuard(type, name, isPartial, services)) ?? []];
        }
        catch (Exception)
        {
            // The setup code cannot be created outside a request, or at all. The options then behave as they do without this library.
            return [];
        }
    }

    /// <summary>Creates an object for the application.</summary>
    public TOptions Create<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
        OptionsFactory<TOptions> factory)
        where TOptions : class
    {
        _wasRead = true;
        OptionsTrial trial = Current;
        using var approved = new SnapshotScope(trial.InUse);
        try
        {
            return factory.Create(Name);
        }
        catch (Exception e) when (trial.Options is null)
        {
            _known.Expect(e);
            throw;
        }
    }

    private static ConfigurationViolation[] Classify(OptionsTrial trial, OptionsTrial? last)
    {
        bool readsSameValues = trial.Violations.Length > 0 && last is not null && trial.Snapshot.AgreesWith(last.InUse, trial.Reads.Paths);
        return [.. trial.Violations.Select(violation => violation with { IsTentative = trial.IsPartial, IsUnrelated = IsUnrelated(violation) })];

        bool IsUnrelated(ConfigurationViolation violation)
        {
            // A rule can also depend on other options, so its new failure counts unless it comes from steps that had not run before.
            bool breaksRule = violation.Error is null or OptionsValidationException;
            if (!breaksRule)
                return readsSameValues;
            if (last?.Violations.FirstOrDefault(old => old.Identity == violation.Identity) is { } same)
                return same.IsUnrelated;
            return readsSameValues && last!.IsPartial != trial.IsPartial;
        }
    }

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = "Options that the application uses keep their constructor.")]
    private static ICheckedOptionsFactory? FactoryOf(Type type, bool isPartial, IServiceScope scope) => scope.ServiceProvider.GetService(
        isPartial ? typeof(EarlyOptionsFactory<>).MakeGenericType(type) : typeof(IOptionsFactory<>).MakeGenericType(type)) as ICheckedOptionsFactory;

    private OptionsTrial Try(bool isPartial)
    {
        IChangeToken token = _configuration.GetReloadToken();
        var reads = new KeyReads();
        using var snapshot = new SnapshotScope();
        ICheckedOptionsFactory? factory = null;
        try
        {
            using IServiceScope scope = services.CreateScope();
            factory = FactoryOf(Type, isPartial, scope)!;
            snapshot.Reads = reads;
            object options = factory.CreateUnchecked(Name);
            return new(token, snapshot, reads, options, factory.ValidatesAnnotations(Name) ? NestedViolations(options, reads) : []);
        }
        catch (Exception e)
        {
            bool concernsConfiguration = reads.Last is not null;
            return new(token, snapshot, reads, Options: null, concernsConfiguration && !_isLive ? Describe(e, reads, factory!) : []);
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The application already validates these options by reflection.")]
    private ConfigurationViolation[] NestedViolations(object options, KeyReads reads)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
            return [];

        string[] sections = reads.Roots();
        return
        [
            .. NestedAnnotations.Check(options).Select(invalid => new ConfigurationViolation(
                $"{Label} {invalid.Path} {invalid.Value}", sections, $"{Label} failed validation: {invalid.Path} is invalid.")),
        ];
    }

    private ConfigurationViolation[] Describe(Exception error, KeyReads reads, ICheckedOptionsFactory factory)
    {
        // The logging filters name only the value in their error, and fail as soon as they have read it.
        bool isLogLevel = Type == typeof(LoggerFilterOptions) && error.Message.EndsWith("' is not supported.", StringComparison.Ordinal);
        string reason = isLogLevel
            ? $"{reads.Last} is not a log level. Use one of {string.Join(", ", Enum.GetNames<LogLevel>())}."
            : ConfigurationRejection.OfOptions(Label, ConfigurationRejection.WithoutValue(error), factory.FixedMessages);
        IEnumerable<string> failures = (error as OptionsValidationException)?.Failures ?? [];
        string[] sections = reads.Roots();
        return
        [
            .. failures.DefaultIfEmpty(error.Message)
                .Select(failure => new ConfigurationViolation($"{Label} {failure}", sections, reason) { Error = error }),
        ];
    }

    private void Log(IEnumerable<ConfigurationViolation> violations)
    {
        foreach (ConfigurationViolation violation in violations.DistinctBy(static violation => violation.Reason, StringComparer.Ordinal))
        {
            // The error can quote the value, so it is logged only if the reason does not explain the problem.
            bool needsError = violation.Reason.Contains(ConfigurationRejection.SeeLog, StringComparison.Ordinal);
            ConfigurationLog.LogInvalidOptions(_logger, Label, InstanceReport.Clean(violation.Reason), needsError ? violation.Error : null);
        }
    }
}
