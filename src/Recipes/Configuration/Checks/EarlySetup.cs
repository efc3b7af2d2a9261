using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>
/// Finds the setup steps of options that need no service but the configuration. The others must not run during <c>Build()</c>, because
/// the application may still have to prepare their services, for example by migrating a database.
/// </summary>
internal sealed class EarlySetup(IServiceCollection registered, IServiceProvider services) : IServiceProvider
{
    private readonly ILookup<Type, ServiceDescriptor> _registered =
        registered.Where(static service => !service.IsKeyedService).ToLookup(static service => service.ServiceType);

    /// <summary>Whether options have steps that must wait. Live options, which have their own factory, are always created during <c>Build()</c>.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "Only looks up registrations.")]
    public bool IsPartial(Type options)
    {
        ServiceDescriptor factory = _registered[typeof(IOptionsFactory<>)].Concat(Of(typeof(IOptionsFactory<>))).Last();
        return factory.ImplementationType == typeof(ConsistentOptionsFactory<>)
            && Of(typeof(IConfigureOptions<>)).Concat(Of(typeof(IPostConfigureOptions<>))).Any(step => TryCreate(step) is null);

        IEnumerable<ServiceDescriptor> Of(Type definition) => _registered[definition.MakeGenericType(options)];
    }

    public IEnumerable<TStep> Steps<TStep>() => _registered[typeof(TStep)].Select(TryCreate).OfType<TStep>();

    public object? GetService(Type serviceType) => serviceType == typeof(IConfiguration) ? services.GetService(serviceType) : null;

    private object? TryCreate(ServiceDescriptor step)
    {
        try
        {
            return step.ImplementationInstance
                ?? step.ImplementationFactory?.Invoke(this)
                ?? ActivatorUtilities.CreateInstance(this, step.ImplementationType!);
        }
        catch (Exception)
        {
            return null;
        }
    }
}

/// <summary>Creates trial options with only the steps of <see cref="EarlySetup"/>.</summary>
internal sealed class EarlyOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    EarlySetup setup, IEnumerable<IValidateOptions<TOptions>> validations, OptionsChecks checks)
    : ConsistentOptionsFactory<TOptions>(setup.Steps<IConfigureOptions<TOptions>>(), setup.Steps<IPostConfigureOptions<TOptions>>(), validations, checks)
    where TOptions : class;
