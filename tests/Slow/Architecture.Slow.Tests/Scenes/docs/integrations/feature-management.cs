global using Microsoft.FeatureManagement;
