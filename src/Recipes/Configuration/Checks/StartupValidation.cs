using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>
/// Gives <c>ValidateOnStart</c> the standard options factories. From Microsoft.Extensions 11 on, it runs asynchronous validators only if
/// the factory has exactly that type, and otherwise fails the start.
/// </summary>
internal sealed class StartupValidation(IServiceCollection registered, IServiceProvider services) : IServiceProvider
{
    /// <returns>Null unless <typeparamref name="TOptions"/> is the list of validators that <c>ValidateOnStart</c> fills.</returns>
    public IEnumerable<IConfigureOptions<TOptions>>? SetupsOf<TOptions>()
        where TOptions : class
    {
        if (typeof(TOptions).FullName != "Microsoft.Extensions.Options.StartupValidatorOptions")
            return null;

        ServiceDescriptor[] setups = [.. registered.Where(static service => service.ServiceType == typeof(IConfigureOptions<TOptions>))];
        bool hasAll = setups.Length == services.GetServices<IConfigureOptions<TOptions>>().Count();
        return hasAll && setups.All(static setup => setup.ImplementationFactory is not null)
            ? [.. setups.Select(setup => (IConfigureOptions<TOptions>)setup.ImplementationFactory!(this))]
            : null;
    }

    public object? GetService(Type serviceType)
    {
        object? service = services.GetService(serviceType);
        return service is ICheckedOptionsFactory factory ? factory.Standard : service;
    }
}
