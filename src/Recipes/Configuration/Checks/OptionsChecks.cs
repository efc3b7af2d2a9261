using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Checks every options instance that reloads with the configuration, whether or not <c>AddLiveOptions</c> registered it.</summary>
internal sealed class OptionsChecks(IServiceCollection registered, IServiceProvider services) : IConfigurationCheck
{
    private volatile Dictionary<(Type, string), OptionsGuard> _guards = [];

    public StartupValidation StartupValidation { get; } = new(registered, services);

    /// <summary>Finds the application's options. Call it after the first load, because it runs the constructors of their setup code.</summary>
    public OptionsChecks Start()
    {
        _guards = registered.Select(static service => service.ServiceType)
            .Where(static type => type.IsConstructedGenericType && type.GetGenericTypeDefinition() == typeof(IOptionsChangeTokenSource<>))
            .Distinct()
            .SelectMany(source => OptionsGuard.AllOf(source.GenericTypeArguments[0], services))
            .ToDictionary(static guard => (guard.Type, guard.Name));
        return this;
    }

    public OptionsGuard? Find(Type type, string name) => _guards.GetValueOrDefault((type, name));

    public IEnumerable<ConfigurationViolation> Violations() => _guards.Values.SelectMany(static guard => guard.Current.Violations);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The application cannot bind a member that trimming removed.")]
    public IEnumerable<ConfigurationWarning> Warnings(CoordinationConfigurationProvider provider)
    {
        IConfiguration configuration = services.GetRequiredService<IConfiguration>();
        IEnumerable<ConfigurationWarning> warnings = SourceConflicts.Find(provider.Values, configuration);
        if (RuntimeFeature.IsDynamicCodeSupported)
        {
            OptionsTrial[] trials = [.. _guards.Values.Select(static guard => guard.Current)];
            warnings = warnings.Concat(new BindingInspector(provider.Values, configuration, trials).Inspect());
        }

        return warnings.DistinctBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase)
            .OrderBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase);
    }
}
