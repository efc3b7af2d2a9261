using System.Collections;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Everything that the checks take from the internal types and message texts of Microsoft.Extensions 10 and 11.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A member that trimming removed only turns off an additional check.")]
internal sealed class DotNetInternals(IServiceCollection registered, IServiceProvider services) : IServiceProvider
{
    public const string ConversionStart = "Failed to convert configuration value";
    private const string StartupOptions = "Microsoft.Extensions.Options.StartupValidatorOptions";

    public static bool IsLogging(Type options) => options.Namespace?.StartsWith("Microsoft.Extensions.Logging", StringComparison.Ordinal) == true;

    /// <summary>Whether a type is the list of validators that <c>ValidateOnStart</c> fills. The host creates it when it starts.</summary>
    public static bool IsStartupList(Type options) => options.FullName == StartupOptions;

    public static bool IsAsyncValidator(object validator) => validator.GetType().GetInterface("IAsyncValidateOptions`1") is not null;

    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, StartupOptions, "Microsoft.Extensions.Options")]
    public static OptionsGuard[] GuardsOf(object startupList, OptionsGuards guards)
    {
        var validators = startupList.GetType().GetProperty("_validators")?.GetValue(startupList) as IDictionary;
        return [.. validators?.Keys.Cast<object>().Select(key => key is (Type type, string name) ? guards.Of(type, name) : null).OfType<OptionsGuard>() ?? []];
    }

    /// <summary>Creates the <c>IOptions</c> that the last open generic registration gives.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The container would construct the same type.")]
    public static object CreateIOptions(IServiceCollection registered, IServiceProvider services, Type options) => ActivatorUtilities.CreateInstance(
        services, registered.Last(static service => service.ServiceType == typeof(IOptions<>) && !service.IsKeyedService).ImplementationType!.MakeGenericType(options));

    /// <summary>Returns a conversion error without the value, which may be a secret, or null for any other error.</summary>
    public static UnbindableException? ConversionError(Exception error, KeyReads? reads = null)
    {
        string message = error.Message;
        int at = message.LastIndexOf(" at '", StringComparison.Ordinal);
        if (message.StartsWith(ConversionStart, StringComparison.Ordinal) && at >= ConversionStart.Length)
            return new(ConversionStart + message[at..]);

        // The logging filters name only the value, and fail as soon as they have read it.
        if (reads?.Last?.Contains("LogLevel:", StringComparison.OrdinalIgnoreCase) == true && message.EndsWith("' is not supported.", StringComparison.Ordinal))
            return new($"{reads.Last} is not a log level. Use one of {string.Join(", ", Enum.GetNames<LogLevel>())}.");
        return message.StartsWith("'ErrorOnUnknownConfiguration'", StringComparison.Ordinal) ? new(message) : error as UnbindableException;
    }

    /// <summary>Returns the member names in a data annotation's failure, or null. The rest of the message can contain a value.</summary>
    public static string? InvalidMembers(string failure, Type options) =>
        failure.Split('\'', 5) is ["DataAnnotation validation failed for ", var type, " members: ", { Length: > 0 } members, _]
        && type.StartsWith(options.Name, StringComparison.Ordinal) && members.All(static c => char.IsLetterOrDigit(c) || c is '_' or ',')
            ? members
            : null;

    /// <summary>On .NET 11, <c>ValidateDataAnnotations</c> registers an internal object in place of its public validator.</summary>
    public bool ValidatesAnnotations(Type options, string name, IEnumerable<object> validators) => validators
        .Concat(validators.Any(IsAsyncValidator) ? registered.Select(static service => service.ImplementationInstance).OfType<object>() : [])
        .Where(static rule => rule.GetType().Name is "DataAnnotationValidateOptions`1" or "DataAnnotationValidateOptionsRegistration`1")
        .Any(rule => rule.GetType().GenericTypeArguments[0] == options && (rule.GetType().GetProperty("Name")?.GetValue(rule) as string ?? name) == name);

    /// <summary>Returns the options of each <c>ValidateOnStart</c> call that can depend on stored values. It creates no service.</summary>
    public IEnumerable<(Type Type, string Name)> ValidatedOnStart() =>
        from step in registered
        where !step.IsKeyedService && step.ServiceType.GenericTypeArguments is [var list] && IsStartupList(list)
        from type in step.ImplementationFactory?.Target?.GetType().GenericTypeArguments.SelectMany(static used => used.GenericTypeArguments).Take(1) ?? []
        where CanReadStoredValues(type)
        select (type, NameIn(step.ImplementationFactory!));

    /// <summary>
    /// Whether options seem to read the configuration, without running their setup code. Any setup step counts, except for the options of
    /// Microsoft's libraries and Polly, which add steps and <c>ValidateOnStart</c> themselves.
    /// </summary>
    public bool AppearsBound(Type options) => options.Namespace?.Split('.')[0] is "Microsoft" or "Polly"
        ? Has(typeof(IOptionsChangeTokenSource<>), options)
        : HasSetup(options);

    public bool HasSetup(Type options) => Has(typeof(IConfigureOptions<>), options) || Has(typeof(IPostConfigureOptions<>), options);

    /// <summary>Gives <c>ValidateOnStart</c> the standard factories. Version 11 runs asynchronous validators only with exactly that type.</summary>
    public IEnumerable<IConfigureOptions<TOptions>> WithStandardFactories<TOptions>(IEnumerable<IConfigureOptions<TOptions>> setups)
        where TOptions : class
    {
        if (!IsStartupList(typeof(TOptions)))
            return setups;

        ServiceDescriptor[] steps = [.. registered.Where(static service => service.ServiceType == typeof(IConfigureOptions<TOptions>))];
        return steps.Length == setups.Count() && steps.All(static step => step.ImplementationFactory is not null)
            ? [.. steps.Select(step => (IConfigureOptions<TOptions>)step.ImplementationFactory!(this))]
            : setups;
    }

    /// <summary>Version 11 runs the asynchronous validators of live options only beside its own <c>IOptions</c>, so it gets an unused one.</summary>
    public object? GetService(Type serviceType) =>
        serviceType.Name == typeof(IOptions<>).Name && registered.Any(service => service.ImplementationInstance is LiveOptionsBinding { Name: "" } live
            && live.Type == serviceType.GenericTypeArguments[0])
            ? CreateIOptions(new ServiceCollection().AddOptions(), services, serviceType.GenericTypeArguments[0])
            : services.GetService(serviceType) is var service && service is IOptionsSetup setup ? setup.ForStartup : service;

    /// <summary>Version 10 captures the options builder, and version 11 its name. Native AOT may show neither.</summary>
    private static string NameIn(Delegate step) => CapturedBy(step).OfType<Delegate>().SelectMany(CapturedBy)
        .Select(static value => value.GetType().Name == "OptionsBuilder`1" ? value.GetType().GetProperty("Name")?.GetValue(value) : value)
        .OfType<string>().FirstOrDefault(Options.DefaultName);

    private static IEnumerable<object> CapturedBy(Delegate code) =>
        code.Target?.GetType().GetFields().Select(captured => captured.GetValue(code.Target)).OfType<object>() ?? [];

    /// <summary>Every host validates a placeholder for its metrics, the client's options and those of the recipes, which are rarely bound.</summary>
    private bool CanReadStoredValues(Type options) => options.Assembly == typeof(DotNetInternals).Assembly
        ? Has(typeof(IOptionsChangeTokenSource<>), options)
        : options.Name is not ("NoOpOptions" or nameof(Client.CoordinationOptions));

    private bool Has(Type generic, Type options) => registered.Select(static service => service.ServiceType)
        .Any(type => type == generic || (type.GenericTypeArguments.Contains(options) && type.GetGenericTypeDefinition() == generic));
}
